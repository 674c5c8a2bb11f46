/** Sleeping and retrying in real time. */

const RETRY_MS = 250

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
