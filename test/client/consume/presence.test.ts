/** The announcements that keep a busy consumer listed. */
import { expect, test, vi } from 'vitest'
import { GroupConsumer } from '../../../src/client/consume/consumer.ts'
import { RealClock } from '../../../src/store/real-clock.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { fakeGroup, OK } from '../fake-group.ts'
import { start } from './fake-run.ts'

const announcements = (calls: readonly { name: string }[]) => calls.filter(({ name }) => name === 'Telemetry')

function scene() {
  const message = { body: Buffer.from('body'), systemProperties: { messageId: 'a' } }
  const group = fakeGroup(({ name }) => (name === 'Telemetry' ? [{ status: OK }] : [{ message }]))
  const countAfter = async (seconds: number): Promise<number> => {
    for (let n = 0; n < seconds; n++) {
      group.timers.advance(1_000)
      await settle()
    }
    return announcements(group.calls).length
  }
  const consumer = new GroupConsumer(group.connection, { topic: 'orders', group: 'billing' })
  return { ...group, consumer, countAfter }
}

test('a run whose handlers are all busy announces itself, also while it stops, and not after its end', async () => {
  const { calls, pass, stop, handlers, state } = start(['a'])
  await pass(120)
  expect(announcements(calls)).toHaveLength(11)
  expect(announcements(calls)[0]).toMatchObject({
    request: {
      settings: {
        subscription: { group: { name: 'billing' }, subscriptions: [{ topic: { name: 'orders' } }] },
      },
    },
  })
  stop.abort()
  await pass(10)
  handlers[0].succeed()
  await pass(60)
  expect([state.result, announcements(calls).length]).toEqual(['ended', 12])
})

test.each(['return', 'close'])('a suspended iterator announces itself until its %s', async (end) => {
  const { consumer, connection, countAfter } = scene()
  const messages = consumer.messages()
  await messages.next()
  expect(await countAfter(30)).toBe(2)
  await (end === 'close' ? connection.close() : messages.return())
  expect(await countAfter(60)).toBe(2)
})

test('a run that polls announces nothing', async () => {
  const { calls, pass } = start([])
  await pass(60)
  expect(announcements(calls)).toEqual([])
})

test('a single receive announces nothing', async () => {
  const { consumer, countAfter } = scene()
  await consumer.receive()
  expect(await countAfter(60)).toBe(0)
})

test('an abandoned iterator does not keep the process alive', async () => {
  const { consumer, connection, clock } = scene()
  const real = new RealClock()
  Object.assign(clock, { timer: real.timer.bind(real) })
  const [set, clear] = [vi.spyOn(globalThis, 'setTimeout'), vi.spyOn(globalThis, 'clearTimeout')]
  await consumer.messages().next()
  const cleared = clear.mock.calls.map(([timeout]) => timeout)
  const pending = set.mock.results.map(({ value }) => value).filter((one) => !cleared.includes(one))
  vi.restoreAllMocks()
  expect(pending.map((timeout) => timeout.hasRef())).toEqual([false])
  await connection.close()
})
