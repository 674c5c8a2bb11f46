/** A transactional producer against members in memory, on a manual clock. */
import { expect, onTestFinished, test } from 'vitest'
import { BACKUP_AFTER_MS } from '../../../src/client/calls/backup-attempt.ts'
import type { TransactionalProducerOptions } from '../../../src/client/index.ts'
import { TopicTransactions } from '../../../src/client/transaction/transactional-producer.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { ADDRESSES, type Call, fakeGroup, OK } from '../fake-group.ts'

function open(answer: (call: Call) => unknown, options: Partial<TransactionalProducerOptions> = {}) {
  const group = fakeGroup(answer)
  const { connection, clock, timers } = group
  Object.assign(clock, { sleep: timers.sleep.bind(timers) })
  onTestFinished(() => connection.close())
  const producer = new TopicTransactions(
    connection,
    { topic: 'payments', checker: () => 'unknown', ...options },
    () => 'A1',
  )
  const pass = async (ms: number): Promise<void> => {
    await settle()
    timers.advance(ms)
    await settle()
  }
  return { ...group, producer, pass }
}

test('a refused check stream is reported once, and again if the member has accepted one since', async () => {
  let status = OK
  const { producer, pass, reports } = open(({ address, take }) =>
    take?.({ status: address === ADDRESSES[0] ? status : OK } as never),
  )
  await producer.start()
  const counts: number[] = []
  for (const code of [Code.FORBIDDEN, Code.FORBIDDEN, OK.code, Code.FORBIDDEN]) {
    status = { code, message: 'status' }
    await pass(1_000)
    counts.push(reports.length)
  }
  expect(counts).toEqual([1, 1, 1, 2])
})

test('a commit that a silent member holds is completed by the next member', async () => {
  const { producer, pass, calls } = open(({ name, address }) =>
    name === 'EndTransaction' && address === ADDRESSES[0]
      ? new Promise(() => {})
      : { status: OK, entries: [{ status: OK, messageId: 'A1', transactionId: 'T1' }] },
  )
  const committed = (await producer.begin({ body: 'paid' })).commit()
  await pass(BACKUP_AFTER_MS)
  expect(calls.at(-1)).toMatchObject({ name: 'EndTransaction', address: ADDRESSES[1] })
  await committed
})

test.each([
  ['never ends', () => new Promise<never>(() => {}), 'within 500 ms'],
  ['throws a value without text', () => Promise.reject(Object.create(null)), 'has no text'],
])(
  'a checker that %s has an ordinary failure, and does not hold up the close',
  async (_, checker, reason) => {
    const message = { body: Buffer.from('paid'), systemProperties: { messageId: 'A1' } }
    const check = { status: OK, recoverOrphanedTransactionCommand: { message, transactionId: 'T1' } }
    const { producer, pass, reports, timers } = open(({ take }) => take?.(check as never), {
      checker,
      checkerTimeoutMs: 500,
    })
    await producer.start()
    const closed = producer.close()
    await pass(500)
    await closed
    expect(reports[0]).toMatchObject({
      code: 'HANDLER_FAILED',
      messageId: 'A1',
      message: expect.stringContaining(reason),
    })
    expect(timers.timers).toBe(0)
  },
)
