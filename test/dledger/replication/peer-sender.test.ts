import { beforeEach, describe, expect, test } from 'vitest'
import { logIndex, nodeId, term } from '../../../src/base/brand.ts'
import { bufferPool } from '../../../src/base/memory/buffer-pool.ts'
import { decodeRaft } from '../../../src/dledger/peers/index.ts'
import type { LogStore } from '../../../src/dledger/log/log-store.ts'
import { PeerSender } from '../../../src/dledger/replication/peer-sender.ts'
import type { Input, OutMessage } from '../../../src/raft/types.ts'
import { append, bodyOf, openLog } from '../../support/simulated/log-harness.ts'
import { QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

const PEER = nodeId(2)
const OTHER = nodeId(3)

let disk = new SimDisk()
type SentMessage = Exclude<OutMessage, { readonly type: 'installSnapshot' }>

let log: LogStore
let sender: PeerSender
let sent: string[] = []
let told: Input[] = []
let spared: Set<number>
let isFull: boolean
/** Called when what was sent has left. */
let leaving: (() => void)[]

beforeEach(async () => {
  disk = new SimDisk()
  log = await openLog(disk, { create: true })
  // So many that the first ones are on the disk only.
  for (let n = 0; n < 8; n++) await append(log, 1, [bodyOf(`body ${n}`, 500)])
  sent = []
  told = []
  spared = new Set()
  isFull = false
  leaving = []
  const link = {
    sendRaft: (
      to: number,
      chunks: readonly Uint8Array[],
      _: boolean,
      left = (): void => undefined,
    ): boolean => {
      if (isFull) return false
      sent.push(`${to} ${describeSent(Buffer.concat(chunks))}`)
      leaving.push(left)
      return true
    },
    flush: (): void => undefined,
  }
  sender = new PeerSender(
    { link, log, logger: new QuietLogger(), spares: (peer) => spared.has(peer) },
    (input) => told.push(input),
  )
})

function describeSent(body: Uint8Array): string {
  const decoded = decodeRaft(body)
  if (decoded.type === 'refused') return decoded.reason
  const { message } = decoded
  return message.type === 'append' ? `append after ${message.prevIndex}, ${message.count}` : message.type
}

function appendOf(first: number, last: number): SentMessage {
  const prevIndex = logIndex(first - 1)
  const prevTerm = log.termOf(prevIndex)
  const range = { first: logIndex(first), last: logIndex(last), mayOvertake: false }
  return { type: 'append', term: term(1), prevIndex, prevTerm, commitIndex: logIndex(1), round: 1, ...range }
}

const VOTE: SentMessage = { type: 'voteReply', term: term(1), granted: false }

async function settled(): Promise<void> {
  for (let i = 0; i < 20; i++) await settle()
}

describe('what goes to one peer', () => {
  test('keeps its order behind an append that is read from the disk; other peers do not wait', async () => {
    sender.send(PEER, appendOf(1, 2))
    sender.send(PEER, VOTE)
    sender.send(PEER, appendOf(8, 8))
    sender.send(OTHER, VOTE)
    expect(sent).toEqual(['3 voteReply'])
    await settled()
    expect(sent).toEqual(['3 voteReply', '2 append after 0, 2', '2 voteReply', '2 append after 7, 1'])
    expect(told).toEqual([])
  })

  test('is never an append whose records could not be read: the core hears that the peer has a gap', async () => {
    disk.hook = (operation) => {
      if (operation.kind === 'read') throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' })
    }
    sender.send(PEER, appendOf(1, 2))
    sender.send(PEER, VOTE)
    await settled()
    expect(sent).toEqual(['2 voteReply'])
    expect(told).toEqual([
      { type: 'unreachable', peer: PEER },
      { type: 'damaged', term: 1, last: 2 },
    ])
  })

  test('is no append whose entries were truncated while it waited', async () => {
    sender.send(PEER, appendOf(1, 2))
    sender.send(PEER, appendOf(8, 9))
    sender.send(PEER, VOTE)
    await settled()
    expect(sent).toEqual(['2 append after 0, 2', '2 voteReply'])
    expect(told).toEqual([])
  })

  test('is no append whose previous entry was replaced while it waited', async () => {
    const queued = appendOf(8, 8)
    await log.write([{ cut: log.adopt([], logIndex(7)), records: [] }])
    await append(log, 2, [bodyOf('a', 50), bodyOf('b', 50)])
    sender.send(PEER, queued)
    await settled()
    expect(sent).toEqual([])
  })

  test('is no entry while the peer is spared, but its heartbeats', () => {
    spared.add(PEER)
    for (const peer of [PEER, OTHER]) {
      sender.send(peer, appendOf(8, 8))
      sender.send(peer, appendOf(3, 2))
    }
    expect(sent).toEqual(['2 append after 2, 0', '3 append after 7, 1', '3 append after 2, 0'])
  })

  test('is at once what is in memory, and a heartbeat needs no records', () => {
    sender.send(PEER, appendOf(8, 8))
    sender.send(PEER, appendOf(3, 2))
    expect(sent).toEqual(['2 append after 7, 1', '2 append after 2, 0'])
  })

  test('is memory that may be used again when it has left or was not taken', () => {
    const [record = new Uint8Array(0)] = log.cachedRecords(logIndex(8), logIndex(8)) ?? []
    sender.send(PEER, appendOf(8, 8))
    isFull = true
    sender.send(OTHER, appendOf(8, 8))
    for (const left of leaving) left()
    // Held by the log, by who appended it, and here.
    for (let holders = 3; holders > 0; holders--) {
      expect(bufferPool.take(record.byteLength).buffer).not.toBe(record.buffer)
      bufferPool.release(record)
    }
    expect(bufferPool.take(record.byteLength).buffer).toBe(record.buffer)
  })
})
