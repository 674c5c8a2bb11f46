/** The requests with which `S3Store` lists, reads and uploads objects, and the limits of its lock. */
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { putFile, StoreError } from '../../../src/backup/storage/backup-store.ts'
import { PART_BYTES, type S3Request } from '../../../src/backup/storage/s3-client.ts'
import { listObjects } from '../../../src/backup/storage/s3-listing.ts'
import { S3Store } from '../../../src/backup/storage/s3-store.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'

const DATE = '2030-01-01T00:10:00Z'
const listing = (entries = ''): string => `<ListBucketResult>${entries}</ListBucketResult>`
const entry = (key: string, size = 0, ageMs = 0): string =>
  `<Contents><Key>${key}</Key><Size>${size}</Size><LastModified>${new Date(Date.parse(DATE) - ageMs).toISOString()}</LastModified></Contents>`

/** `answer` returns a body. `changes` leaves out the store's own lock. */
function bucketWith(answer: (request: S3Request) => string | undefined = () => undefined) {
  const [clock, requests] = [new ManualClock(), [] as S3Request[]]
  let lock = ''
  const call = async (request: S3Request) => {
    await request.guard?.()
    requests.push(request)
    const result = answer(request) ?? listing()
    if (request.method === 'PUT' && request.key.startsWith('g/lock.')) lock = entry(request.key)
    const body = request.query?.['prefix'] === 'g/lock.' ? result.replace('>', `>${lock}`) : result
    return {
      status: 200,
      headers: { date: DATE, etag: `e${request.query?.['partNumber']}` },
      body: Buffer.from(body),
    }
  }
  const changes = () => requests.filter(({ method, key }) => method !== 'GET' && !/lock\..{36}$/.test(key))
  return { call, clock, requests, changes, store: new S3Store('s3://b/g', call, clock) }
}

function multipart({ method, query }: S3Request): string | undefined {
  if (method !== 'POST') return undefined
  return query?.['uploadId'] === undefined ? '<UploadId>u</UploadId>' : '</CompleteMultipartUploadResult>'
}

test('a listing follows its continuation tokens, and names are relative to the prefix', async () => {
  const child = '<CommonPrefixes><Prefix>g/c/</Prefix></CommonPrefixes>'
  const more = '<IsTruncated>true</IsTruncated><NextContinuationToken>n</NextContinuationToken>'
  const { call, store, requests } = bucketWith(({ query }) =>
    listing(
      query?.['continuation-token'] === 'n' ? entry('g/b', 2) + child : entry('g/a', 1, 7000) + child + more,
    ),
  )
  expect((await listObjects(call, 'g/')).objects).toEqual([
    { name: 'a', size: 1, ageMs: 7000 },
    { name: 'b', size: 2, ageMs: 0 },
  ])
  expect(requests[0]?.query).toEqual({ 'list-type': '2', delimiter: '/', prefix: 'g/' })
  expect([await store.children(), [...(await store.sizes((name) => name === 'b'))]]).toEqual([
    ['c'],
    [['b', 2]],
  ])
  expect(store.child('c').path).toBe('s3://b/g/c')
})

test.each([
  [
    'repeats its token',
    listing('<IsTruncated>true</IsTruncated><NextContinuationToken>n</NextContinuationToken>'),
  ],
  ['has no further token', listing('<IsTruncated>true</IsTruncated>')],
  ['is cut off', '<ListBucketResult><NextContinuationToken>m</NextContinuationToken>'],
])('a listing whose second page %s is refused', async (_, page) => {
  const first = listing('<IsTruncated>true</IsTruncated><NextContinuationToken>n</NextContinuationToken>')
  const { store, requests } = bucketWith(({ query }) => (query?.['continuation-token'] ? page : first))
  await expect(store.children()).rejects.toThrow('complete S3 listing')
  expect(requests).toHaveLength(2)
})

test('a listed object is read with one request', async () => {
  const { store, requests } = bucketWith(({ range }) => (range ? 'abc' : listing(entry('g/a', 3))))
  await store.sizes(() => true)
  expect(String(await buffer(store.read('a')))).toBe('abc')
  expect(requests.slice(1)).toEqual([{ method: 'GET', key: 'g/a', range: 'bytes=0-2' }])
})

test('a file of one part is one PUT, and a larger one is uploaded in equal parts', async () => {
  const { store, changes } = bucketWith(multipart)
  const bytes = Buffer.alloc(2 * PART_BYTES + 3, 'abcdefg')
  await store.withLock(async () => {
    await putFile(store, 'a', [bytes.subarray(0, PART_BYTES)])
    await putFile(store, 'b', [bytes.subarray(0, 1), bytes.subarray(1, -1), bytes.subarray(-1)])
  })
  const part = (partNumber: string, size: number) => ['PUT', 'g/b', { partNumber, uploadId: 'u' }, size]
  expect(changes().map(({ method, key, query, body }) => [method, key, query, body?.length])).toEqual([
    ['PUT', 'g/a', undefined, PART_BYTES],
    ['POST', 'g/b', { uploads: '' }, undefined],
    ['PUT', 'g/upload.b', undefined, 1],
    part('1', PART_BYTES),
    part('2', PART_BYTES),
    part('3', 3),
    ['POST', 'g/b', { uploadId: 'u' }, expect.any(Number)],
    ['DELETE', 'g/upload.b', undefined, undefined],
  ])
  expect(
    Buffer.concat(
      changes()
        .slice(3, 6)
        .map(({ body }) => body),
    ).equals(bytes),
  ).toBe(true)
  expect(String(changes().at(-2)?.body).match(/\d(?=<)/g)).toEqual(['1', '1', '2', '2', '3', '3'])
})

test('an upload that the store does not confirm fails and is aborted', async () => {
  const { store, changes } = bucketWith((request) => (request.query?.['uploadId'] ? '' : multipart(request)))
  const put = store.withLock(() => putFile(store, 'a', [Buffer.alloc(PART_BYTES + 1)]))
  await expect(put).rejects.toThrow('did not confirm')
  expect(changes().at(-2)).toMatchObject({ method: 'DELETE', key: 'g/a', query: { uploadId: 'u' } })
})

test("a writer aborts the unfinished uploads of its own directory's backups, and no others", async () => {
  const keys = [
    'g/20300101T000000Z.state',
    'h/20300101T000000Z.state',
    'g/sub/20300101T000000Z.state',
    'g/notes',
  ]
  const uploads = keys.map((key) => `<Upload><Key>${key}</Key><UploadId>u</UploadId></Upload>`).join('')
  const { store, changes } = bucketWith(({ query }) => (query?.['uploads'] === '' ? uploads : undefined))
  await store.withLock(settle)
  expect(changes()).toMatchObject([{ method: 'DELETE', key: keys[0], query: { uploadId: 'u' } }])
  await expect(store.remove(['a'])).rejects.toThrow('a writer holds the lock')
})

test("another writer's lock holds for five minutes, and is then deleted", async () => {
  const locked = (ageMs: number) => bucketWith(() => listing(entry('g/lock.other', 0, ageMs)))
  await expect(locked(298_000).store.withLock(settle)).rejects.toThrow('expires in 2 s')
  const { store, changes } = locked(300_000)
  await store.withLock(settle)
  expect(changes()).toMatchObject([{ method: 'DELETE', key: 'g/lock.other' }])
})

test('a writer places its lock once, and loses it when its host was suspended for three minutes', async () => {
  const { store, clock, requests } = bucketWith()
  await store.withLock(async () => {
    clock.wallOffsetMs = 179_999
    const before = requests.length
    await store.remove(['a'])
    expect(requests.slice(before)).toMatchObject([{ method: 'DELETE', key: 'g/a' }])
    clock.wallOffsetMs++
    await expect(store.remove(['b'])).rejects.toThrow('was lost')
  })
})

test('without a lock nothing is written, and only a full store permits deletions', async () => {
  const failing = (kind: StoreError['kind']) =>
    bucketWith(({ method, key }) => {
      if (method === 'PUT' && key.includes('lock')) throw new StoreError(kind, kind)
    })
  await expect(failing('refused').store.withLock(settle)).rejects.toThrow('refused')
  const { store, changes } = failing('full')
  await expect(store.withLock(() => putFile(store, 'a', []))).rejects.toThrow('full')
  expect(changes()).toEqual([])
})
