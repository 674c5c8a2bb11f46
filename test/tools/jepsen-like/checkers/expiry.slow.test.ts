import { expect, test } from 'vitest'
import type { OwedMessage } from '../../../../jepsen-like/checkers/conservation.ts'
import { type Inspection, removalsOf } from '../../../../jepsen-like/checkers/expiry.ts'
import { Accounts } from '../../../../jepsen-like/workloads/conservation-accounts.ts'

/** The log's share of the size is 195 bytes. */
const LOG = { segmentBytes: 100, retentionBytes: 260, retentionMs: 1_000_000, dataFolders: () => [] }
const INSPECTIONS: readonly Inspection[] = [
  { atMs: 0, start: 0, end: 10 },
  { atMs: 10, start: 0, end: 150 },
  { atMs: 20, start: 100, end: 210 },
]
const DRAINS = [{ startMs: 30, endMs: 40 }]

function message(key: string, sentMs: number, availableMs = sentMs): OwedMessage {
  return { key, topic: 't', sentMs, availableMs, owedMs: availableMs }
}

test('a message is removed once the log starts above where it ended when the message became deliverable', () => {
  const messages = [message('old', 1), message('young', 11), message('due-later', 1, 11)]
  expect(removalsOf(messages, INSPECTIONS, LOG.segmentBytes)).toEqual([
    { key: 'old', atMs: 20, logBytes: 210 },
  ])
})

test('retention excuses an old message, but neither a young one nor one that its group holds', () => {
  const accounts = new Accounts(LOG, INSPECTIONS)
  const account = accounts.open('g', 't')
  for (const one of [message('old', 1), message('parked', 1), message('young', 11), message('dead', 11)]) {
    accounts.owe(one)
  }
  account.held.add('parked')
  account.processed.set('dead', true)
  expect(accounts.missing).toBe(2)
  expect(accounts.judge('conservation', DRAINS)).toEqual({
    judge: 'conservation',
    verdict: false,
    details: [
      '2 acknowledged messages lost to g: parked (held); young (not expired)',
      '0 delivered, 1 dead-lettered, 1 expired, 0 not drained',
    ],
  })
})

test('a segment that is deleted from a log within its retention size excuses nothing', () => {
  const accounts = new Accounts(LOG, [...INSPECTIONS.slice(0, 2), { atMs: 20, start: 100, end: 190 }])
  accounts.open('g', 't')
  accounts.owe(message('old', 1))
  expect(accounts.judge('conservation', DRAINS).verdict).toBe(false)
})

test('without a drain nothing is called lost', () => {
  const accounts = new Accounts(LOG, INSPECTIONS)
  accounts.open('g', 't')
  accounts.owe(message('young', 11))
  expect(accounts.judge('conservation', []).verdict).toBe('unknown')
})
