/** Runs the parts of one client call at several broker groups. Each part, a leg, has a deadline of its own. */
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import { Deadline } from '../../routing/deadline.ts'

/** Runs a leg for at most `limitMs`. Its `BrokerError` is returned, because the other legs may still succeed. */
export async function runLeg<Reply>(
  clock: Clock,
  limitMs: number,
  signal: Signal,
  call: (deadline: Deadline) => Promise<Reply>,
): Promise<Reply | BrokerError> {
  const deadline = new Deadline(clock, clock.mono() + limitMs, signal)
  try {
    return await call(deadline)
  } catch (error) {
    if (error instanceof BrokerError) return error
    throw error
  } finally {
    deadline.close()
  }
}
