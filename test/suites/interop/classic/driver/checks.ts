/** The assertions of the classic cases. */
import type { Came } from '../../driver/agent.ts'
import { must, mustBeOnce, pause, until } from '../../driver/case.ts'

/** Longer than a route refresh (30 s) and a periodic rebalance (20 s) together. */
export const WAIT_MS_MAX = 60_000
/** How long a case watches for a message that must not arrive. */
export const QUIET_MS = 1_500

/** `prefix-0`, `prefix-1` and so on. */
export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => `${prefix}-${n}`)
}

/** Waits for these bodies, and checks that each arrives once and nothing else does. */
export async function mustReceive(
  consumer: { readonly received: readonly Came[] },
  bodies: readonly string[],
  what = 'the consumer',
): Promise<void> {
  await until(WAIT_MS_MAX, () => consumer.received.length >= bodies.length)
  await pause(QUIET_MS)
  mustBeOnce(consumer.received, bodies, what)
}

export function mustEqual(actual: unknown, expected: unknown, what: string): void {
  const [is, wanted] = [actual, expected].map((value) => JSON.stringify(value) ?? 'undefined')
  must(is === wanted, `${what}: got ${is?.slice(0, 300)}, expected ${wanted?.slice(0, 300)}`)
}

export async function mustFail(action: Promise<unknown>, error: RegExp, what: string): Promise<void> {
  const outcome = await action.then(() => 'it succeeded', String)
  must(error.test(outcome), `${what} must fail with ${String(error)}, but: ${outcome}`)
}

/** Repeats `check` until it does not throw. After `msMax`, throws its last error. */
export async function eventually<T>(check: () => T | Promise<T>, msMax = WAIT_MS_MAX): Promise<T> {
  const end = Date.now() + msMax
  for (;;) {
    try {
      return await check()
    } catch (error) {
      if (Date.now() > end) throw error
      await pause(250)
    }
  }
}
