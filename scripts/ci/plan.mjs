/** Decides from the record which parts are out of date, and which of them fit into a given time. */
import { changedFiles, commitsBehind, isAncestor } from './history.mjs'
import { affectedBy } from './inputs.mjs'

/**
 * @typedef {import('./parts.mjs').Part} Part
 * @typedef {import('./record.mjs').Entry} Entry
 * @typedef {object} State
 * @property {Part} part
 * @property {string} text
 * @property {string} kind One of `DUE`, `passed` or `failed on this code`.
 * @property {number} behind
 * @property {number} seconds The expected duration.
 * @property {string[]} [sources] Only the bugs that the part plants in these files are out of date.
 */

/** The kinds of parts that are out of date, most urgent first. A repeat of a failure on the same code could hide it. */
const DUE = ['never ran', 'failed', 'command changed', 'not in this history', 'behind']
/** The time limit of a part is several times its usual duration. */
const LIMIT_PER_DURATION = 3
const PASSED_MARGIN = 1.1
const CUT_SHORT_MARGIN = 1.5

/**
 * @param {Part[]} parts
 * @param {import('./record.mjs').CheckRecord} record
 * @param {string | undefined} since A pass at or after this commit is up to date. Without it, a pass is up to date
 *   until an input of the part changes.
 * @returns {State[]}
 */
export function statesOf(parts, record, since) {
  const entries = record.read()
  const commits = new Set(parts.flatMap(({ name }) => entries.get(name).commit ?? []))
  const distances = new Map([...commits].map((commit) => [commit, commitsBehind(commit)]))
  const accepted = [...commits].filter((commit) => since !== undefined && isAncestor(since, commit))
  return parts.map((part) => {
    const entry = entries.get(part.name)
    const behind = distances.get(entry.commit)
    const isSameCommand = entry.commandHash === record.commandHash(part.name)
    const kind = kindOf(entry, behind, isSameCommand, accepted.includes(entry.commit))
    const affected = kind === 'behind' && since === undefined ? affectedSince(entry, part) : 'everything'
    return {
      part,
      text: textOf(entry, behind, isSameCommand) + (affected === 'nothing' ? ', unaffected' : ''),
      kind: affected === 'nothing' ? 'passed' : kind,
      sources: Array.isArray(affected) ? affected : undefined,
      behind: behind ?? 0,
      seconds: expectedSeconds(part, entry, isSameCommand),
    }
  })
}

/**
 * The parts to run, in order. A part that does not fit leaves its time to less urgent parts.
 * @param {State[]} states
 * @param {number} seconds
 * @returns {State[]}
 */
export function planOf(states, seconds) {
  const due = states
    .filter(({ kind }) => DUE.includes(kind))
    .sort((a, b) => DUE.indexOf(a.kind) - DUE.indexOf(b.kind) || b.behind - a.behind)
  const plan = []
  let secondsLeft = seconds
  for (const state of due) {
    if (state.seconds > secondsLeft) continue
    plan.push(state)
    secondsLeft -= state.seconds
  }
  return plan
}

/**
 * @param {State[]} states
 * @returns {string} What has passed and what remains.
 */
export function progressOf(states) {
  const namesOf = (wanted) => states.filter(({ kind }) => kind === wanted).map(({ part }) => part.name)
  const [due, failed] = [planOf(states, Infinity), namesOf('failed on this code')]
  const seconds = due.map((state) => state.seconds)
  const lines = [`Passed and up to date: ${namesOf('passed').length} of ${states.length} parts.`]
  if (due.length > 0) {
    const total = seconds.reduce((sum, one) => sum + one)
    lines.push(
      `Out of date: ${due.length}, about ${total} s in all and ${Math.min(...seconds)} s for the shortest.`,
    )
  }
  if (failed.length > 0)
    lines.push(
      `Failed on this code: ${failed.join(', ')}. Repeat with --part, without --for, --changed or --since.`,
    )
  return lines.join('\n')
}

/** @type {(entry: Entry, part: Part) => ReturnType<typeof affectedBy>} */
function affectedSince({ commit, changesPassedAt }, { name }) {
  const hasLaterPass = changesPassedAt !== undefined && isAncestor(changesPassedAt, 'HEAD')
  return affectedBy(name, changedFiles(hasLaterPass ? changesPassedAt : commit))
}

/** @type {(entry: Entry, behind: number | undefined, isSameCommand: boolean, isAccepted: boolean) => string} */
function kindOf({ result }, behind, isSameCommand, isAccepted) {
  if (result === 'never ran') return result
  if (result === 'failed') return behind === 0 && isSameCommand ? 'failed on this code' : result
  if (!isSameCommand) return 'command changed'
  if (behind === undefined) return 'not in this history'
  return behind === 0 || isAccepted ? 'passed' : 'behind'
}

/** @type {(entry: Entry, behind: number | undefined, isSameCommand: boolean) => string} */
function textOf({ result, commit }, behind, isSameCommand) {
  if (result === 'never ran') return result
  const distance =
    behind === undefined ? 'not in this history' : behind === 0 ? 'this code' : `${behind} behind`
  return `${result} at ${commit.slice(0, 8)}, ${isSameCommand ? distance : 'command changed'}`
}

/**
 * Only a pass of the same command measures a part. A failure may have ended early.
 * @type {(part: Part, entry: Entry, isSameCommand: boolean) => number}
 */
function expectedSeconds({ secondsMax }, { result, seconds = 0, cutShortSeconds = 0 }, isSameCommand) {
  const isMeasured = result === 'passed' && isSameCommand
  const usual = isMeasured ? seconds * PASSED_MARGIN : Math.max(seconds, secondsMax / LIMIT_PER_DURATION)
  return Math.round(Math.min(secondsMax, Math.max(usual, cutShortSeconds * CUT_SHORT_MARGIN)))
}
