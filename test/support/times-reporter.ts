/** Appends the duration of each test file, with its imports and hooks, to the file that `.ci/run` names in `TEST_TIMES`. */
import { appendFileSync } from 'node:fs'
import type { Reporter } from 'vitest/node'

export const timesReporter: Reporter = {
  onTestModuleEnd(module) {
    const times = process.env['TEST_TIMES']
    if (times === undefined) return
    const { collectDuration, duration } = module.diagnostic()
    const entry = { file: module.relativeModuleId, seconds: (collectDuration + duration) / 1000 }
    appendFileSync(times, `${JSON.stringify(entry)}\n`)
  },
}
