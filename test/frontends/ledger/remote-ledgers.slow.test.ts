import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import type { LedgerLocator } from '../../../src/frontends/ledger/cluster/ledger-locator.ts'
import { type CallGroup, RemoteLedgers } from '../../../src/frontends/ledger/cluster/remote-ledgers.ts'
import { cutAppend } from '../../../src/frontends/ledger/cut-append.ts'
import type { AppendRequest, AppendResponse } from '../../../src/rpc/generated/ledger-types.ts'
import { ByteBudget } from '../../../src/rpc/limits/byte-budget.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'

const DUE_MS = 60_000
const requests = codecOf<AppendRequest>('dledger.v1.AppendRequest')
const responses = codecOf<AppendResponse>('dledger.v1.AppendResponse')
const locator: Pick<LedgerLocator, 'withGroup'> = { withGroup: (_name, _signal, use) => use('b') }

/** The first `failures` calls to the other group fail with this outcome. */
function start(outcome: 'none' | 'unknown', failures: number) {
  const clock = new ManualClock()
  const sent = { count: 0 }
  const call = async (): Promise<Buffer> => {
    if (++sent.count <= failures) throw new BrokerError('NO_LEADER', 'no leader', { outcome })
    return Buffer.from(responses.encode({ firstIndex: 7, lastIndex: 7 }))
  }
  const remote = new RemoteLedgers(locator as LedgerLocator, call, clock)
  const append = async (idempotencyKey = ''): Promise<unknown> => {
    const cut = cutAppend(requests.encode({ ledger: 'l', entries: [Buffer.from('x')], idempotencyKey }))
    const results: unknown[] = []
    const keep = (result: unknown): number => results.push(result)
    void remote.append([cut], DUE_MS).then(keep, keep)
    for (await settle(); results.length === 0; await settle()) clock.advance(200)
    return results[0]
  }
  return { clock, sent, append }
}

test('an append is repeated if it had no effect, or if it has a key', async () => {
  expect(await start('none', 2).append()).toMatchObject({ value: 7, count: 1 })
  expect(await start('unknown', 2).append('key')).toMatchObject({ value: 7, count: 1 })
})

test('an append in doubt without a key is neither repeated nor overtaken', async () => {
  const { append, sent } = start('unknown', 1)
  expect(await append()).toMatchObject({ code: 'NO_LEADER', outcome: 'unknown' })
  expect(await append()).toMatchObject({ code: 'CLOSED', outcome: 'none' })
  expect(sent.count).toBe(1)
})

test('a call to a group that stays down fails long before its deadline', async () => {
  const { append, clock } = start('none', Infinity)
  expect(await append()).toMatchObject({ code: 'NO_LEADER', outcome: 'none' })
  expect(clock.mono()).toBeLessThan(DUE_MS / 2)
})

test.each([
  ['is answered in time', 0, 'answered'],
  ['fails with TIMEOUT if the answer is late', 5_000, 'TIMEOUT unknown'],
])('a campaign whose group returns shortly before the deadline %s', async (_, delayMs, expected) => {
  const clock = new ManualClock()
  const campaigns = codecOf('dledger.v1.CampaignRequest')
  const call: CallGroup = (_group, _method, request, signal) =>
    new Promise((resolve, reject) => {
      if (clock.mono() < dueMono - 800) throw new BrokerError('NO_LEADER', 'no leader')
      clock.timer(campaigns.decode(request).waitMs + delayMs, () => resolve(Buffer.from('answered')))
      signal.addEventListener('abort', () => reject(new BrokerError('CANCELLED', '', { outcome: 'unknown' })))
    })
  const dueMono = clock.mono() + 2_000
  const result = new RemoteLedgers(locator as LedgerLocator, call, clock)
    .unary('l', 'Campaign', campaigns.encode({ ledger: 'l', waitMs: 1_000 }), dueMono, true)
    .then(String, ({ code, outcome }) => `${code} ${outcome}`)
  for (await settle(); clock.mono() < dueMono; await settle()) clock.advance(100)
  expect(await result).toBe(expected)
})

test('only the first page of a stale read may be stale', async () => {
  const asked: boolean[] = []
  const call = async (_group: string, _method: string, request: Buffer): Promise<Buffer> => {
    const index = asked.push(codecOf('dledger.v1.ReadRequest').decode(request).stale)
    const page = { ledgerId: 1, lastIndex: 2, entries: [{ index, body: Buffer.from('x') }] }
    return Buffer.from(codecOf('dledger.v1.ReadPageResponse').encode(page))
  }
  const flow = { over: new AbortController().signal, send: async () => true }
  const remote = new RemoteLedgers(locator as LedgerLocator, call, new ManualClock())
  await remote.read({ ledger: 'l', follow: false, stale: true }, flow)
  expect(asked).toEqual([true, false])
})

test('a page from another group is sent only when the budget has room, and no entry is skipped', async () => {
  const clock = new ManualClock()
  const budget = new ByteBudget(1 << 20, clock, new QuietLogger())
  const call = async (_group: string, _method: string, request: Buffer): Promise<Buffer> => {
    const index = codecOf('dledger.v1.ReadRequest').decode(request).fromIndex
    const page = { ledgerId: 1, lastIndex: 2, entries: [{ index, body: Buffer.alloc(200_000) }] }
    return Buffer.from(codecOf('dledger.v1.ReadPageResponse').encode(page))
  }
  const sent: number[] = []
  const send = async (bytes: Buffer) =>
    sent.push(codecOf('dledger.v1.ReadResponse').decode(bytes).entries[0].index) > 0
  const over = new AbortController().signal
  const remote = new RemoteLedgers(locator as LedgerLocator, call, clock)
  budget.overdraw(1 << 20)
  const request = { ledger: 'l', follow: false, stale: false, fromIndex: 1 }
  const reading = remote.read(request, { over, send }, budget.replyMemory(over))
  await settle()
  expect([sent, budget.waitingReads]).toEqual([[], 1])
  budget.release(1 << 20)
  clock.advance(0)
  await reading
  expect([sent, budget.usedBytes]).toEqual([[1, 2], 0])
})
