/** The lock and the listings of a bucket, on a simulated clock. test/suites/object-storage uses a real store. */
import { expect, test } from 'vitest'
import { putFile, StoreError } from '../../../src/backup/storage/backup-store.ts'
import type { S3Call } from '../../../src/backup/storage/s3-client.ts'
import { S3Store } from '../../../src/backup/storage/s3-store.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'

class Bucket {
  readonly clock = new ManualClock()
  readonly times = new Map<string, string>()
  putFault: StoreError['kind'] | undefined

  open(): S3Store {
    const call: S3Call = async ({ method, key, query, guard }) => {
      await guard?.()
      const date = new Date(this.clock.wall()).toISOString()
      if (method === 'PUT' && this.putFault) throw new StoreError(this.putFault, this.putFault)
      if (method === 'PUT') this.times.set(key, date)
      if (method === 'DELETE') this.times.delete(key)
      const entries = [...this.times]
        .filter(([name]) => name.startsWith(query?.['prefix'] ?? ''))
        .map(([name, time]) => `<Contents><Key>${name}</Key><LastModified>${time}</LastModified></Contents>`)
      return {
        status: 200,
        headers: { date },
        body: Buffer.from(`<ListBucketResult>${entries.join('')}</ListBucketResult>`),
      }
    }
    return new S3Store('s3://b/g', call, this.clock)
  }

  async passTenMinutes(): Promise<void> {
    for (let n = 0; n < 40; n++) {
      this.clock.advance(15_000)
      await settle()
    }
  }
}

test('a writer keeps its lock for as long as it runs, and leaves nothing behind', async () => {
  const bucket = new Bucket()
  const store = bucket.open()
  await store.withLock(async () => {
    await bucket.passTenMinutes()
    await expect(bucket.open().withLock(settle)).rejects.toMatchObject({ code: 'BUSY' })
    await putFile(store, 'a', [])
  })
  expect([[...bucket.times.keys()], bucket.clock.timers]).toEqual([['g/a'], 0])
})

test('a writer that was cut off loses its lock, and changes nothing when it returns', async () => {
  const bucket = new Bucket()
  const store = bucket.open()
  await store.withLock(async () => {
    bucket.putFault = 'transient'
    await bucket.passTenMinutes()
    bucket.putFault = undefined
    await bucket.open().withLock(settle)
    await bucket.passTenMinutes()
    await expect(putFile(store, 'a', [])).rejects.toThrow('was lost')
    await expect(store.remove(['a'])).rejects.toThrow('was lost')
  })
})

test('a full store permits deletions, but not beside another writer', async () => {
  const bucket = new Bucket()
  const [store, other] = [bucket.open(), bucket.open()]
  await other.withLock(async () => {
    await putFile(other, 'a', [])
    bucket.putFault = 'full'
    await expect(store.withLock(settle)).rejects.toMatchObject({ code: 'BUSY' })
  })
  await store.withLock(() => store.remove(['a']))
  expect(bucket.times.size).toBe(0)
})

test.each(['<html></html>', '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>'])(
  '%s is not an empty listing',
  async (xml) => {
    const call: S3Call = () => Promise.resolve({ status: 200, headers: {}, body: Buffer.from(xml) })
    await expect(new S3Store('s3://b', call, new ManualClock()).children()).rejects.toThrow(
      'complete S3 listing',
    )
  },
)
