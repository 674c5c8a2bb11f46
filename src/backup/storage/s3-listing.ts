/** Lists the objects under a prefix. Pruning deletes what no listed manifest needs, so a partial listing is an error. */
import type { Clock } from '../../base/ports.ts'
import { StoreError } from './backup-store.ts'
import { type S3Call, xmlElements, xmlText } from './s3-client.ts'

/** About a minute in all, which is well within the validity of a lock. */
const LAG_PAUSES_MS = [250, 1_000, 2_000, 4_000, 8_000, 15_000, 30_000]

/** Names are relative to the prefix. */
export interface Listing {
  /** `ageMs` is measured by the store's clock alone. */
  readonly objects: { readonly name: string; readonly size: number; readonly ageMs: number }[]
  readonly children: string[]
}

export async function listObjects(call: S3Call, prefix: string): Promise<Listing> {
  const listing: Listing = { objects: [], children: [] }
  const visited = new Set<string>()
  for (let page: Record<string, string> = { 'list-type': '2' }; ;) {
    const query = { delimiter: '/', prefix, ...page }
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
    const token = xmlText(xml, 'NextContinuationToken')
    const next = token || markerOf(xml)
    if (!isWhole || next === '' || visited.has(next)) {
      throw new StoreError('refused', `the endpoint did not answer with a complete S3 listing of "${prefix}"`)
    }
    visited.add(next)
    page = token === '' ? { marker: next } : { 'list-type': '2', 'continuation-token': token }
  }
}

/** Repeats a listing until it has the objects that the caller has written. Tencent COS lists new objects only eventually. */
export async function listIncluding(
  call: S3Call,
  clock: Clock,
  prefix: string,
  written: readonly string[],
): Promise<Listing> {
  for (let attempt = 0; ; attempt++) {
    const listing = await listObjects(call, prefix)
    const names = new Set(listing.objects.map(({ name }) => name))
    const absent = written.find((name) => !names.has(name))
    if (absent === undefined) return listing
    const pauseMs = LAG_PAUSES_MS[attempt]
    if (pauseMs === undefined) {
      throw new StoreError(
        'refused',
        `the store does not list ${prefix}${absent} a minute after it was written`,
      )
    }
    await clock.sleep(pauseMs, new AbortController().signal)
  }
}

/** Where the next page starts, in a store that has only version 1 of ListObjects. */
function markerOf(xml: string): string {
  const key = xmlText(xmlElements(xml, 'Contents').at(-1) ?? '', 'Key')
  const child = xmlText(xmlElements(xml, 'CommonPrefixes').at(-1) ?? '', 'Prefix')
  return xmlText(xml, 'NextMarker') || (key > child ? key : child)
}
