/** The spool's files under power failures, disk errors and its limit. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { expect, onTestFinished, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { prepareSend, type Send } from '../../../src/client/send/send.ts'
import { BLOCK_BYTES, SpoolStore, topicKeyOf } from '../../../src/client/spool/spool-store.ts'
import { NodeDisk } from '../../../src/store/node-disk.ts'
import { SimDisk, SimDiskError } from '../../support/simulated/sim-disk.ts'

const LIMIT = 1_000 * BLOCK_BYTES

function sendOf(id: number): Send {
  return prepareSend('client', 'orders', [{ body: `${id}`.repeat(700) }], () => `${id}`)
}

const TOPIC_KEY = topicKeyOf(sendOf(0))

/** NaN stands for a corrupt file. */
async function pendingIds(store: SpoolStore): Promise<number[]> {
  const files = store.topicKeys().flatMap((key) => store.oldest(key, 1_000, LIMIT))
  const sends = await Promise.all(files.map((file) => store.read(file)))
  return sends.map((send) => Number(send?.messages[0]?.messageId))
}

test('after power failures at any point, every acknowledged send is intact and in order, and no removed one is back', async () => {
  const boots = fc.array(fc.record({ cutAt: fc.nat(80), steps: fc.array(fc.nat(4), { maxLength: 8 }) }), {
    maxLength: 4,
  })
  await fc.assert(
    fc.property(boots, fc.nat(), async (all, seed) => {
      const disk = new SimDisk()
      const prng = new Prng(seed)
      const required = new Set<number>()
      const removed = new Set<number>()
      let lastId = 0
      // A step of 0 removes the oldest send; any other appends that many concurrently.
      const run = async (steps: readonly number[]): Promise<void> => {
        const store = await SpoolStore.open(disk, LIMIT)
        for (const step of steps) {
          const ids = Array.from({ length: step }, () => ++lastId)
          await Promise.allSettled(ids.map((id) => store.append(sendOf(id)).then(() => required.add(id))))
          const [oldest] = step === 0 ? await pendingIds(store) : []
          if (oldest === undefined) continue
          required.delete(oldest)
          await store.remove(store.oldest(TOPIC_KEY, 1, 0))
          removed.add(oldest)
        }
      }
      for (const { cutAt, steps } of all) {
        const cutCount = disk.operations + cutAt
        disk.hook = ({ count }) => (count > cutCount ? disk.cutPower() : undefined)
        await run(steps).catch((error: unknown) => expect(error).toMatchObject({ code: 'SPOOL_FAILED' }))
        disk.hook = undefined
        disk.crash(prng, true)
        const copy = disk.copy()
        const store = await SpoolStore.open(copy, LIMIT)
        const ids = await pendingIds(store)
        expect(ids).toEqual(
          [...new Set(ids)].filter((id) => id > 0 && !removed.has(id)).sort((a, b) => a - b),
        )
        expect(ids).toEqual(expect.arrayContaining([...required]))
        expect(copy.paths()).toHaveLength(ids.length)
        expect(store.status().bytes).toBe(ids.length * BLOCK_BYTES)
      }
    }),
    { numRuns: 200 },
  )
})

test('the limit covers concurrent appends and rejected sends, also after a restart', async () => {
  const disk = new SimDisk()
  const store = await SpoolStore.open(disk, 2 * BLOCK_BYTES)
  const results = await Promise.allSettled([1, 2, 3].map((id) => store.append(sendOf(id))))
  expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected'])
  for (const file of store.oldest(TOPIC_KEY, 1, 0)) await store.reject(file, 'BAD_REQUEST')

  const reopened = await SpoolStore.open(disk, 2 * BLOCK_BYTES)
  await expect(reopened.append(sendOf(4))).rejects.toMatchObject({
    code: 'SPOOL_FULL',
    outcome: 'none',
    message: expect.stringContaining('1 pending and 1 rejected sends use 8192 of 8192 bytes'),
  })
  await reopened.remove(reopened.rejected())
  await reopened.append(sendOf(5))
  expect(await pendingIds(reopened)).toEqual([2, 5])
})

test.each([
  ['write', 'ENOSPC', 'SPOOL_FULL', 'none', [2]],
  ['sync', 'EIO', 'SPOOL_FAILED', 'none', [2]],
  ['rename', 'EIO', 'SPOOL_FAILED', 'none', [2]],
  ['syncFolder', 'EIO', 'SPOOL_FAILED', 'unknown', [1, 2]],
])('a %s that fails with %s is reported, and later appends work', async (kind, errno, code, outcome, ids) => {
  const disk = new SimDisk()
  const store = await SpoolStore.open(disk, LIMIT)
  disk.hook = (operation) => {
    if (operation.kind === kind) throw new SimDiskError(errno)
  }
  await expect(store.append(sendOf(1))).rejects.toMatchObject({ code, outcome })
  disk.hook = undefined
  await store.append(sendOf(2))
  expect(await pendingIds(store)).toEqual(ids)
  expect(disk.paths()).toHaveLength(ids.length)
  expect(store.status().bytes).toBe(ids.length * BLOCK_BYTES)
})

test('a body limit of version 1 stays readable on a real disk', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-spool-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  cpSync(join(import.meta.dirname, '..', '..', 'formats', 'spool-limit-1'), directory, { recursive: true })
  expect((await SpoolStore.open(new NodeDisk(directory), BLOCK_BYTES)).bodyBytesMax).toBe(8 * 2 ** 20)
})
