/** Progress of a long operation on standard error. An operation that ends within the first interval prints nothing. */
import type { Progress } from '../../ops/operator.ts'
import { eraseTransient, type OutputStream, writeText, writeTransient } from './terminal.ts'

const TERMINAL_INTERVAL_MS = 250
const LOG_INTERVAL_MS = 2_000

/** A terminal shows one line that is rewritten; a pipe or file gets a changed line every two seconds at most. */
export function startProgress(
  stream: OutputStream = process.stderr,
  nowMs: () => number = () => performance.now(),
): Progress {
  const isTerminal = stream.isTTY === true
  let shownMs = nowMs()
  let shownText: string | undefined
  return {
    update(text) {
      if (!isTerminal && text === shownText) return
      if (nowMs() - shownMs < (isTerminal ? TERMINAL_INTERVAL_MS : LOG_INTERVAL_MS)) return
      shownMs = nowMs()
      shownText = text
      if (isTerminal) writeTransient(stream, text)
      else writeText(stream, `${text}\n`)
    },
    end: eraseTransient,
    [Symbol.dispose]: eraseTransient,
  }
}

/** The progress of a command. With `--json` only a terminal shows it, because scripts may parse both streams as one. */
export function progressFor(options: { readonly json?: true }): Progress {
  const isHidden = options.json === true && !process.stderr.isTTY
  return startProgress(isHidden ? { write: () => true } : process.stderr)
}
