/** The loop of `status --watch`. */
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { note } from '../output/terminal.ts'

/** Returns at Ctrl-C, without waiting for a check in progress. Only the first check can fail with `UsageError`. */
export async function watchStatus(
  check: () => Promise<readonly GroupVerdict[]>,
  show: (groups: readonly GroupVerdict[]) => void,
  intervalMs: number,
): Promise<void> {
  const stop = new AbortController()
  const { signal } = stop
  const repeat = async (): Promise<void> => {
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      try {
        const groups = await check()
        if (!signal.aborted) show(groups)
      } catch (error) {
        // The name servers forget a broker group while it is down.
        if (isFirst || !(error instanceof UsageError)) throw error
        show([])
        note(`warning: ${error.message}`)
      }
      await pause(intervalMs, undefined, { signal })
    }
  }
  try {
    await Promise.race([once(process, 'SIGINT', { signal }), repeat()])
  } finally {
    stop.abort()
  }
}
