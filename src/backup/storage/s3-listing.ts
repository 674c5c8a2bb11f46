/** Lists the objects under a prefix. Pruning deletes what no listed manifest needs, so a partial listing is an error. */
import { StoreError } from './backup-store.ts'
import { type S3Call, xmlElements, xmlText } from './s3-client.ts'

/** Names are relative to the prefix. */
export interface Listing {
  /** `ageMs` is measured by the store's clock alone. */
  readonly objects: { readonly name: string; readonly size: number; readonly ageMs: number }[]
  readonly children: string[]
}

export async function listObjects(call: S3Call, prefix: string): Promise<Listing> {
  const listing: Listing = { objects: [], children: [] }
  for (let token = ''; ; ) {
    const query = {
      'list-type': '2',
      delimiter: '/',
      prefix,
      ...(token !== '' && { 'continuation-token': token }),
    }
    const { headers, body } = await call({ method: 'GET', key: '', query })
    const xml = body.toString()
    for (const entry of xmlElements(xml, 'Contents')) {
      listing.objects.push({
        name: xmlText(entry, 'Key').slice(prefix.length),
        size: Number(xmlText(entry, 'Size')),
        ageMs: Date.parse(headers.date ?? '') - Date.parse(xmlText(entry, 'LastModified')) || 0,
      })
    }
    for (const entry of xmlElements(xml, 'CommonPrefixes')) {
      listing.children.push(xmlText(entry, 'Prefix').slice(prefix.length, -1))
    }
    const isWhole = xml.includes('</ListBucketResult>')
    if (isWhole && xmlText(xml, 'IsTruncated') !== 'true') return listing
    const next = xmlText(xml, 'NextContinuationToken')
    if (!isWhole || next === '' || next === token) {
      throw new StoreError('refused', `the endpoint did not answer with a complete S3 listing of "${prefix}"`)
    }
    token = next
  }
}
