import { expect, test, vi } from 'vitest'
import { InvariantError } from '../../../../src/base/assert.ts'
import { logPosition, queueOffset } from '../../../../src/base/brand.ts'
import { type PlanReader, PlanReads } from '../../../../src/broker/consume/receive/plan-reads.ts'
import { UNREADABLE } from '../../../../src/broker/delivery/scanner.ts'

const STORED = Uint8Array.of(1, 2, 3)
const pointer = { position: logPosition(100), size: STORED.length, tagHash: 0 }
const message = { queue: 1, offset: queueOffset(5), pointer }

/** A disk whose cache keeps nothing. */
function readsOf(reader: Partial<PlanReader> = {}): PlanReads {
  return new PlanReads({
    entry: async () => undefined,
    read: async () => STORED,
    cachedNoCopy: () => undefined,
    ...reader,
  })
}

test.each([
  ['its bytes', STORED, STORED],
  ['unreadable', undefined, UNREADABLE],
])('only the pass after a read finds the message, as %s', async (_, onDisk, found) => {
  const reads = readsOf({ read: async () => onDisk })
  await reads.start([message])
  expect([reads.isReading, reads.lookup()(pointer)]).toEqual([true, undefined])
  const pass = vi.fn(() => [reads.isReading, reads.lookup()(pointer) === found])
  reads.finish(pass)
  expect(pass).toHaveReturnedWith([false, true])
  expect(reads.lookup()(pointer)).toBeUndefined()
})

test('a missing pointer loads its page', async () => {
  const entry = vi.fn(async () => undefined)
  await readsOf({ entry }).start([{ ...message, pointer: undefined }])
  expect(entry).toHaveBeenCalledWith(1, 5)
})

test('a failed read lasts until it is finished, and its pass can start the next', async () => {
  const reads = readsOf({ entry: () => Promise.reject(new Error('disk')) })
  await expect(reads.start([{ ...message, pointer: undefined }])).rejects.toThrow('disk')
  expect(() => reads.start([message])).toThrow(InvariantError)
  reads.finish(() => void reads.start([message]))
  expect(reads.isReading).toBe(true)
  reads.finish(vi.fn())
  expect(() => reads.finish(vi.fn())).toThrow(InvariantError)
})
