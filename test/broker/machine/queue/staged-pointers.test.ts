import { expect, test } from 'vitest'
import { Reader } from '../../../../src/base/bytes.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_NORMAL } from '../../../../src/broker/machine/catalog/topics.ts'
import { stagedPointers } from '../../../../src/broker/machine/queue/staged-pointers.ts'
import { writeStoredHeader } from '../../../../src/broker/machine/queue/stored-message.ts'

function stored(size, fields) {
  const bytes = new Uint8Array(size)
  const empty = { identityA: 0, identityB: 0, bodyCrc: 0, storedAtMs: 0 }
  const ranges = { systemStart: 0, systemLength: 0, bodyStart: 0, bodyLength: 0 }
  writeStoredHeader(bytes, { ...empty, ...ranges, ...fields })
  return bytes
}

test('pointers follow messages with either header, beyond 4 GiB of log', () => {
  const messages = Buffer.concat([
    stored(74, { messageType: MESSAGE_TYPE_FIFO, rawLength: 10, tagHash: 5, hash: (9n << 32n) | 1n }),
    stored(68, { messageType: MESSAGE_TYPE_NORMAL, rawLength: 20, tagHash: 6 }),
  ])
  const read = new Reader(stagedPointers(messages, 2 ** 33))
  const pointer = () => [read.uint64(), read.uint32(), read.uint32(), read.uint32(), read.uint8()]
  expect(pointer()).toEqual([2 ** 33, 74, 5, 9, MESSAGE_TYPE_FIFO])
  expect(pointer()).toEqual([2 ** 33 + 74, 68, 6, 0, MESSAGE_TYPE_NORMAL])
})
