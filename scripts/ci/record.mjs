/** release-checks.json: the latest result of each part of the full run. */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { lock } from './lock.mjs'

/**
 * @typedef {object} Entry A part that never ran has no commit, duration or command.
 * @property {'passed' | 'failed' | 'never ran'} result
 * @property {string} [commit]
 * @property {number} [seconds]
 * @property {string} [commandHash]
 * @property {number} [firstSeed] Where the recorded run of a simulator started.
 * @property {number} [nextSeed] The lowest seed from `firstSeed` on that has not passed, where the next run starts.
 * @property {string} [changesPassedAt] A later commit, at which only the planted bugs in changed files ran and were found.
 * @property {number} [cutShortSeconds] How long a later attempt ran before the time of `--for` ended.
 */

export const RECORD_FILE = 'release-checks.json'

export class DamagedRecordError extends Error {}

export class CheckRecord {
  #root
  #commandHashes

  /**
   * @param {string} root
   * @param {import('./parts.mjs').Part[]} parts All parts of the full run, with a constant in place of the seed.
   */
  constructor(root, parts) {
    this.#root = root
    const hashOf = (command) => createHash('sha256').update(command).digest('hex').slice(0, 8)
    this.#commandHashes = new Map(parts.map(({ name, command }) => [name, hashOf(command)]))
  }

  /** @param {string} name */
  commandHash(name) {
    return this.#commandHashes.get(name)
  }

  /**
   * Throws `DamagedRecordError`. A missing file counts as a record without results.
   * @returns {Map<string, Entry>} An entry for each existing part, in the order of the parts.
   */
  read() {
    const file = join(this.#root, RECORD_FILE)
    const entries = existsSync(file) ? parse(readFileSync(file, 'utf8')) : {}
    return new Map(
      [...this.#commandHashes.keys()].map((name) => [name, entries[name] ?? { result: 'never ran' }]),
    )
  }

  /**
   * @param {string} name
   * @param {string} commit
   * @param {import('./results.mjs').Result} result
   */
  store(name, commit, { failed, seconds, seeds, isPartial }) {
    if (isPartial && failed === 0)
      return this.#update(name, (entry) => ({ ...entry, changesPassedAt: commit }))
    const result = failed === 0 ? 'passed' : 'failed'
    this.#update(name, () => ({ result, commit, seconds, commandHash: this.commandHash(name), ...seeds }))
  }

  /**
   * Keeps the part's result, and notes that the part needs more than `seconds`.
   * @param {string} name
   * @param {number} seconds
   */
  storeCutShort(name, seconds) {
    this.#update(name, (entry) => ({ ...entry, cutShortSeconds: seconds }))
  }

  /**
   * Reads the file again under the lock, because another run may have changed it.
   * @param {string} name
   * @param {(entry: Entry) => Entry} change
   */
  #update(name, change) {
    // Git ignores this directory, so the lock and the temporary file do not change the tree.
    const directory = join(this.#root, 'ci-runs')
    mkdirSync(directory, { recursive: true })
    const unlock = lock(join(directory, 'record.lock'), 'wait')
    try {
      const entries = this.read()
      entries.set(name, change(entries.get(name)))
      const next = join(directory, 'record.next')
      writeFileSync(next, `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`, { flush: true })
      renameSync(next, join(this.#root, RECORD_FILE))
    } finally {
      unlock()
    }
  }
}

/**
 * @param {string} text
 * @returns {Record<string, Entry>}
 */
function parse(text) {
  if (/^(?:<{7}|={7}|>{7})/m.test(text)) throw damaged('has a merge conflict')
  let entries
  try {
    entries = JSON.parse(text)
  } catch (error) {
    throw damaged(`is not JSON (${error.message})`)
  }
  if (entries?.constructor !== Object) throw damaged('is not an object with an entry for each part')
  const invalid = Object.keys(entries).find((name) => !isEntry(entries[name]))
  if (invalid !== undefined) throw damaged(`has an invalid entry for "${invalid}"`)
  return entries
}

/** @param {unknown} entry */
function isEntry(entry) {
  const { result, commit, seconds, commandHash, cutShortSeconds = 0 } = entry ?? {}
  const { firstSeed = 0, nextSeed = 0, changesPassedAt = commit } = entry ?? {}
  const isWhole = (value) => Number.isSafeInteger(value) && value >= 0
  if (![cutShortSeconds, firstSeed, nextSeed].every(isWhole)) return false
  if (result === 'never ran') return (commit ?? seconds ?? commandHash) === undefined
  const hasOrigin =
    [commit, changesPassedAt].every((hash) => /^[0-9a-f]{40}$/.test(hash)) && typeof commandHash === 'string'
  return ['passed', 'failed'].includes(result) && hasOrigin && isWhole(seconds)
}

/** @param {string} fault */
function damaged(fault) {
  return new DamagedRecordError(
    `${RECORD_FILE} ${fault}, and was left unchanged. Repair it, or run: git checkout HEAD -- ${RECORD_FILE}`,
  )
}
