/** Sleeping and retrying in real time. */

const RETRY_MS = 250

/** Options of `expect.poll` and `vi.waitFor`. The timeout only guards against a hang. */
export const WAIT = { timeout: 100_000, interval: 200 } as const
/** The options for a condition that starts a process each time it is checked. */
export const SLOW_WAIT = { ...WAIT, interval: 1_500 } as const

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}

/** Repeats `attempt` until it succeeds. After `msMax` it rejects with the last error. */
export async function eventually<T>(attempt: () => T | Promise<T>, msMax = 180_000): Promise<T> {
  const end = performance.now() + msMax
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      if (performance.now() > end) throw error
      await sleep(RETRY_MS)
    }
  }
}
