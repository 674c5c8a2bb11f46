/** The report that ends `.ci/run`. The failures come last, because CI services keep only the end of a long log. */
import { relative } from 'node:path'

/** @typedef {import('./results.mjs').Result} Result */

const SLOWEST_FILES = 15

/**
 * A part without a result did not start or was interrupted, and counts as one failure.
 * @param {import('./parts.mjs').Part[]} parts
 * @param {Map<string, Result>} results
 * @param {number} totalSeconds
 * @returns {{ text: string, failed: number }}
 */
export function summaryOf(parts, results, totalSeconds) {
  const all = [...results.values()]
  const passed = all.reduce((sum, result) => sum + result.passed, 0)
  const failed = all.reduce((sum, result) => sum + result.failed, parts.length - results.size)
  const files = all.flatMap((result) => result.files).sort((a, b) => b.seconds - a.seconds)
  const lines = [
    ...(files.length > 0 ? ['\nSlowest test files'] : []),
    ...files.slice(0, SLOWEST_FILES).map(({ file, seconds }) => timed(seconds, file)),
    '\nParts',
    ...parts.map(({ name }) => partLine(name, results.get(name))),
    timed(totalSeconds, 'elapsed in this run'),
    ...[...results].flatMap(([name, result]) => failureLines(name, result)),
    `\n${passed} passed, ${failed} failed`,
  ]
  return { text: lines.join('\n'), failed }
}

/**
 * @param {string} name
 * @param {Result | undefined} result
 */
function partLine(name, result) {
  if (result === undefined) return timed(0, `${name.padEnd(16)} NOT FINISHED; continue with --resume`)
  const verdict = result.failed > 0 ? 'FAILED' : result.isResumed ? 'ok in an earlier run' : 'ok'
  return timed(result.seconds, `${name.padEnd(16)} ${verdict}`)
}

/**
 * @param {string} name
 * @param {Result} result
 */
function failureLines(name, { failures: [reason, ...details], directory }) {
  if (reason === undefined) return []
  return [
    `\n${name} ${reason}. Output and logs: ${relative('', directory)}`,
    ...details.map((line) => `  ${line}`),
  ]
}

/**
 * @param {number} seconds
 * @param {string} text
 */
function timed(seconds, text) {
  return `${seconds.toFixed(0).padStart(6)} s  ${text}`
}
