/** The reads of a holder across the loss of its lease. */
import { pino } from 'pino'
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { Holder } from '../../../src/core/holder/holder.ts'
import { MQTT_BATCHES } from '../../../src/mqtt/session/batches.ts'
import { ManualClock } from '../../support/manual-clock.ts'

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
