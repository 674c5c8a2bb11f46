/** The reads of a holder across the loss of its lease. */
import { pino } from 'pino'
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { Scheduler } from '../../../src/base/scheduler.ts'
import { Holder } from '../../../src/core/holder/holder.ts'
import { MQTT_BATCHES } from '../../../src/frontends/mqtt/session/batches.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

/** A protocol without connections. */
class ReadingHolder extends Holder<never, never, object, never> {
  read(value: string): Promise<string | undefined> {
    return this.tryRead(async () => value)
  }

  loseLease(): void {
    this.parts.stream.lose(new BrokerError('NO_LEADER', 'the lease has expired'))
  }

  protected reset(): void {}
}

test('a read that succeeds after the lease was lost is discarded, and a later read is not', async () => {
  const holder = new ReadingHolder(
    { name: 'test', batches: MQTT_BATCHES, unavailable: (text) => ({ text }) },
    { clock: new ManualClock(), logger: pino({ enabled: false }), random: () => 1, schedule: queueMicrotask },
  )
  const stale = holder.read('old')
  holder.loseLease()
  expect(await Promise.all([stale, holder.read('new')])).toEqual([undefined, 'new'])
})

test('a holder ends its connections once its member redirects clients', async () => {
  const clock = new ManualClock()
  const state = { notice: undefined as string | undefined, faults: [] as object[] }
  class OneClient extends ReadingHolder {
    protected connectionOf = () => ({ review: () => {}, end: (fault: object) => state.faults.push(fault) })
    protected tick = () => false
  }
  new OneClient(
    { name: 'test', batches: MQTT_BATCHES, redirected: (text) => ({ text }) },
    {
      clock,
      logger: pino({ enabled: false }),
      random: () => 1,
      schedule: queueMicrotask,
      scheduler: new Scheduler(clock, queueMicrotask),
      redirection: () => state.notice,
    },
  ).accept({})
  for (const notice of [undefined, 'go west']) {
    state.notice = notice
    for (let tick = 0; tick < 5; tick++) clock.advance(200)
    await new Promise(setImmediate)
  }
  expect(state.faults).toEqual([{ text: 'go west' }])
})
