import { expect, test } from 'vitest'
import { logIndex, millis, type NodeId, nodeId } from '../../../src/base/brand.ts'
import { encodeAppendBody } from '../../../src/broker/api/ledger.ts'
import { ledgerCluster } from '../../../src/frontends/ledger/forwarding.ts'
import { decodeLedgerCall, encodeLedgerAnswer } from '../../../src/frontends/ledger/leader-calls.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'

const REQUEST = { type: 'confirm', byteLength: 0 } as const
const ANSWER = { index: logIndex(9), value: 4, count: 1, stampMs: millis(5), repeated: false }

function forward(leader: NodeId | 0, answer: Uint8Array, sent: unknown[] = []): Promise<unknown> {
  const calls = testCalls({
    leader: () => leader,
    route: ({ to, timeoutMs, body }) => {
      const { head, request } = decodeLedgerCall(body)
      sent.push({ to, timeoutMs, term: head.term, request })
      return answer
    },
  })
  const own = { leaderPlace: () => 'elsewhere' as const, leaderChange: async () => undefined }
  const cluster = ledgerCluster(own, calls, { run: () => expect.unreachable() })
  return cluster.callLeader(
    { method: 'confirm', remainingMs: 700, term: 3 },
    REQUEST,
    new AbortController().signal,
  )
}

test('a call reaches the leader with its term and remaining time', async () => {
  const sent: unknown[] = []
  expect(await forward(nodeId(2), encodeLedgerAnswer(ANSWER), sent)).toEqual(ANSWER)
  expect(sent).toEqual([{ to: 2, timeoutMs: 700, term: 3, request: REQUEST }])
})

test('a call without a leader has no effect', async () => {
  await expect(forward(0, encodeLedgerAnswer(ANSWER))).rejects.toMatchObject({
    code: 'NO_LEADER',
    outcome: 'none',
  })
})

test('a malformed answer leaves the outcome unknown', async () => {
  await expect(forward(nodeId(2), new Uint8Array(3))).rejects.toMatchObject({
    code: 'CLOSED',
    outcome: 'unknown',
  })
})

const body = encodeAppendBody({ expectedLast: null, key: null, token: 1 }, [0, 0], [], 0)

test('the leader gets the creation time of an append', async () => {
  const sent: unknown[] = []
  const route = (call): Uint8Array => {
    sent.push(decodeLedgerCall(call.body).request.createdAtMs)
    return encodeLedgerAnswer(ANSWER)
  }
  const own = { leaderPlace: () => 'elsewhere' as const, leaderChange: async () => undefined }
  const calls = testCalls({ leader: () => nodeId(2), route })
  await ledgerCluster(own, calls, { run: () => expect.unreachable() }).callLeader(
    { method: 'append', remainingMs: 700, term: 0 },
    { type: 'append', byteLength: 0, ledger: 'l', body, createdAtMs: 5 },
    new AbortController().signal,
  )
  expect(sent).toEqual([5])
})
