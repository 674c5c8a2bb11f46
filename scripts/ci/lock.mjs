/** Exclusive locks between the runs in one clone. The kernel releases the lock of a process that dies. */
import { spawnSync } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'

/** The exit code of flock(1) with `--nonblock` when another process holds the lock. */
const BUSY_CODE = 1

/**
 * Node cannot call flock(2), so flock(1) locks a descriptor that it shares with this process.
 * @param {string} path A file, which is created if it is missing.
 * @param {'wait' | 'nonblock'} mode
 * @returns {(() => void) | undefined} Releases the lock. Undefined if the lock is taken and the mode is `nonblock`.
 */
export function lock(path, mode) {
  const descriptor = openSync(path, 'a')
  const args = mode === 'wait' ? ['3'] : ['--nonblock', '3']
  const { status, error } = spawnSync('flock', args, { stdio: ['ignore', 'ignore', 'inherit', descriptor] })
  if (status === 0) return () => closeSync(descriptor)
  closeSync(descriptor)
  if (status === BUSY_CODE && mode === 'nonblock') return undefined
  throw new Error(`flock cannot lock ${path}`, { cause: error })
}
