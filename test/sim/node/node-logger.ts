/** The logger of a simulated member: counts rare events and passes every warning to a callback. */
import type { Logger } from '../../../src/base/ports.ts'
import type { Tally } from '../shared/tally.ts'

/** The `info` messages that are counted. */
const COUNTED: ReadonlySet<string> = new Set([
  'log repaired',
  'doubt about the log ended',
  'damaged log replaced by a snapshot',
])

export function countingLogger(
  tally: Tally,
  warned: (phrase: string, facts: Readonly<Record<string, unknown>>) => void,
): Logger {
  const logger: Logger = {
    debug: () => undefined,
    info: (_facts, phrase) => {
      if (COUNTED.has(phrase)) tally.add(`reached: ${phrase}`)
    },
    warn: (facts, phrase) => {
      tally.add(`reached: ${phrase}`)
      if (phrase === 'torn tail of the log cut' && facts['offset'] === 0) {
        tally.add('reached: torn roll of a segment')
      }
      warned(phrase, facts)
    },
    error: () => undefined,
    child: () => logger,
  }
  return logger
}
