/** `S3Store` against a mock with the documented rules of other stores, and against one that answers wrongly. */
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { type BackupStore, putFile } from '../../../src/backup/storage/backup-store.ts'
import { PART_BYTES } from '../../../src/backup/storage/s3-client.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import {
  HOST_DIALECTS,
  MockBucket,
  refusal,
  type Reply,
  STORES,
} from '../../support/simulated/mock-bucket.ts'

const BYTES = Buffer.alloc(2 * PART_BYTES + 1, 'abcdefg')
const LARGE = BYTES.subarray(0, PART_BYTES + 1)
const STATE = '20300101T000000Z.state'

async function read(store: BackupStore, name: string): Promise<Buffer> {
  return Buffer.concat(await Readable.from(store.read(name)).toArray())
}

test.each(Object.entries(STORES))(
  'files are written, listed, read and deleted by the rules of %s',
  async (name, dialects) => {
    const bucket = await MockBucket.start(dialects)
    const [writer, reader] = [bucket.open('a&b+ é'), bucket.open('a&b+ é')]
    const sizes = new Map(
      [0, 1, 2, 3, (name === 'R2' ? BYTES : LARGE).length].map((size) => [`f${size}`, size]),
    )
    await writer.withLock(async () => {
      for (const [file, size] of sizes) await putFile(writer, file, [BYTES.subarray(0, size)])
      expect(await writer.sizes((file) => file.startsWith('f'))).toEqual(sizes)
      for (const [file, size] of sizes)
        expect((await read(reader, file)).equals(BYTES.subarray(0, size))).toBe(true)
      await writer.remove([...sizes.keys()])
    })
    expect([await reader.sizes(() => true), bucket.uploads.size, bucket.rangesPastEnd]).toEqual([
      new Map(),
      0,
      0,
    ])
    await expect(read(writer, 'f1')).rejects.toMatchObject({ kind: 'missing' })
  },
)

test('a listing by the last key continues after a subdirectory', async () => {
  const bucket = await MockBucket.start(['listsByLastKey'])
  for (const key of ['a', 'b/1', 'b/2', 'c/1', 'd', 'e/1'])
    bucket.objects.set(`g/${key}`, { body: LARGE, atMs: 0 })
  expect(await bucket.open().children()).toEqual(['b', 'c', 'e'])
})

test.each([5, PART_BYTES, PART_BYTES + 5])('no range ends past an object of %i bytes', async (size) => {
  const bucket = await MockBucket.start(['ignoresRangePastEnd'])
  bucket.objects.set('g/a', { body: BYTES.subarray(0, size), atMs: 0 })
  expect([(await read(bucket.open(), 'a')).length, bucket.rangesPastEnd]).toEqual([size, 0])
})

test.each<[string, boolean, Reply]>([
  ['the whole object', true, [200, 'abc']],
  ['an unknown total', true, [206, 'abc', { 'content-range': 'bytes 0-2/*' }]],
  ['another page', false, [200, '<html>']],
  ['no Content-Range', false, [206, 'abc']],
  ['another range', false, [206, 'abc', { 'content-range': 'bytes 1-3/3' }]],
  ['another total', false, [206, 'abc', { 'content-range': 'bytes 0-2/4' }]],
  ['too few bytes', false, [206, 'ab', { 'content-range': 'bytes 0-2/3' }]],
  ['status 416', false, refusal(416, 'InvalidRange')],
])('a read that is answered with %s succeeds: %s', async (_, isRead, reply) => {
  const bucket = await MockBucket.start()
  bucket.objects.set('g/a', { body: Buffer.from('abc'), atMs: 0 })
  bucket.fault = ({ headers }, serve) => (headers.range ? reply : serve())
  expect(await read(bucket.open(), 'a').then(String, ({ kind }) => kind)).toBe(isRead ? 'abc' : 'refused')
})

test('a store that ignores every range is named as the cause', async () => {
  const bucket = await MockBucket.start()
  bucket.objects.set('g/a', { body: LARGE, atMs: 0 })
  bucket.fault = ({ headers }, serve) => (headers.range ? [200, LARGE] : serve())
  await expect(read(bucket.open(), 'a')).rejects.toThrow('ignored the Range header')
})

test.each(['listsUploadsByKey', 'noUploadListing'] as const)(
  'with %s, an upload that its writer could not abort is aborted by the next',
  async (dialect) => {
    const bucket = await MockBucket.start([dialect])
    const store = bucket.open()
    bucket.fault = ({ query }, serve) => (query.has('uploadId') ? refusal(403, 'ExpiredToken') : serve())
    await expect(store.withLock(() => putFile(store, STATE, [LARGE]))).rejects.toThrow('ExpiredToken')
    expect(bucket.uploads.size).toBe(1)
    bucket.fault = (_, serve) => serve()
    await bucket.open().withLock(settle)
    expect([bucket.uploads.size, bucket.objects.size]).toEqual([0, 0])
  },
)

test.each([true, false])(
  'an upload whose confirmation is lost succeeds only if it was completed: %s',
  async (isCompleted) => {
    const bucket = await MockBucket.start()
    const store = bucket.open()
    bucket.fault = ({ method }, serve) => {
      if (method !== 'POST' || bucket.uploads.size === 0) return serve()
      if (isCompleted) serve()
      bucket.uploads.clear()
      return undefined
    }
    const outcome = await store.withLock(() => putFile(store, STATE, [LARGE])).then(() => 'stored', String)
    expect(outcome).toContain(isCompleted ? 'stored' : 'NoSuchUpload')
  },
)

test('a store that lists late admits one writer, and one that never lists admits none', async () => {
  const bucket = await MockBucket.start(['listsLate'])
  await bucket
    .open()
    .withLock(() => expect(bucket.open().withLock(settle)).rejects.toMatchObject({ code: 'BUSY' }))
  bucket.lagMs = () => Infinity
  await expect(bucket.open().withLock(settle)).rejects.toThrow('does not list g/lock.')
})

test.each(HOST_DIALECTS)('%s names the setting that helps', async (code) => {
  await expect((await MockBucket.start([code])).open().children()).rejects.toThrow('"addressing: virtual"')
})

test.each<Reply>([
  [301, '', { 'x-amz-bucket-region': 'eu-1' }],
  [400, '<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-1</Region></Error>', {}],
])('status %i for a wrong region names the right one', async (...reply) => {
  const bucket = await MockBucket.start()
  bucket.fault = () => reply
  await expect(bucket.open().children()).rejects.toThrow('the bucket is in the region eu-1')
  await expect(bucket.open('g', { region: 'eu-1' }).children()).rejects.not.toThrow('is in the region')
})
