/** How a run of `verify` or `drill` ends: the signals that stop it, and its exit codes. */
import { note } from '../output/terminal.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import type { RunSignals } from '../../ops/verify/verify-run.ts'

export const EXIT_CODES = { pass: EXIT.ok, fail: EXIT.failed, inconclusive: 2 } as const

/** npm forwards the terminal's Ctrl-C, so one key press can arrive as two signals. */
const SIGNAL_ECHO_MS = 1_000

/** The first SIGINT or SIGTERM prints `message` and aborts `stop`, and a later one aborts `abandon`. */
export function watchSignals(message: string): RunSignals {
  const [stop, abandon] = [new AbortController(), new AbortController()]
  let firstMs: number | undefined
  const onSignal = (): void => {
    if (firstMs === undefined) {
      firstMs = performance.now()
      note(message)
      stop.abort()
    } else if (performance.now() - firstMs > SIGNAL_ECHO_MS) {
      abandon.abort()
    }
  }
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal)
  return { stop: stop.signal, abandon: abandon.signal }
}
