/** How the reply to each consuming call changes the time for which its worker is listed. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { WORKER_LINGER_MS } from '../../../src/core/worker-table.ts'
import { INVALID_HANDLE } from '../../../src/messaging/consume/handle.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { handleOf, httpRequest, receiptOf, receivedOf, scriptedApi } from './support/scripted-api.ts'

type Exchange = readonly [action: string, body: object, result: object]

const STALE = INVALID_HANDLE.expired
const receipts = [receiptOf(0)]
const receive = (result: object): Exchange => ['receive?invisible=60', {}, result]
const ack = (failure?: Error): Exchange => ['ack', { receipts }, [failure]]
const change = (result: object): Exchange => ['extend', { receipts, invisible: 10 }, result]
const HELD = receive(receivedOf({ body: Buffer.from('x') }))

test.each<[string, number, Exchange[]]>([
  ['a failed receive', 0, [receive(new BrokerError('TOPIC_NOT_FOUND', 'why'))]],
  ['an empty receive', WORKER_LINGER_MS, [receive(receivedOf())]],
  ['a delivery', WORKER_LINGER_MS + 60_000, [HELD]],
  ['an ack', WORKER_LINGER_MS, [HELD, ack()]],
  ['a failed ack', WORKER_LINGER_MS + 60_000, [HELD, ack(STALE)]],
  ['a new invisible time', WORKER_LINGER_MS + 10_000, [HELD, change(handleOf(1))]],
  ['only stale receipts', 0, [ack(STALE), change(STALE)]],
])('after %s, a worker is listed for %i ms', async (_, listedMs, exchanges) => {
  const clock = new ManualClock()
  const results = exchanges.map((exchange) => exchange[2])
  const next = () => (results[0] instanceof Error ? Promise.reject(results.shift()) : results.shift())
  const { http, workers } = scriptedApi(
    { ReceiveMessage: next, AckMessage: next, ChangeInvisibleDuration: next },
    clock,
  )
  for (const [action, body] of exchanges)
    await http.handle(httpRequest(`groups/g/${action}`), Buffer.from(JSON.stringify(body)))
  while (workers.list().length > 0 && clock.mono() <= listedMs) clock.advance(1_000)
  expect([clock.mono(), results]).toEqual([listedMs, []])
})
