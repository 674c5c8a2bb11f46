/**
 * Finds and kills the processes of a run by an inherited environment variable that names the run's supervisor
 * (`creator`). Linux only.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { isLeftBy, prefixOf } from './resource-names.ts'

const MARK = 'DLEDGER_RUN_MAKER'
const ROUNDS_MAX = 50
const PAUSE_MS = 20

/** Marks all future descendants of this process as its own. */
export function markChildren(): void {
  process.env[MARK] = prefixOf(process.pid)
}

/** The environment for a process that must outlive the others. */
export function unmarked(): NodeJS.ProcessEnv {
  const { [MARK]: _, ...others } = process.env
  return others
}

/** Kills the descendants of process `creator`, or of all dead supervisors. */
export function endProcesses(creator?: number): void {
  endAll(() =>
    readdirSync('/proc')
      .filter((name) => isLeftBy(markOf(name), creator))
      .map(Number),
  )
}

/** Repeats until no process is left, because a process may start another meanwhile. */
export function endAll(pidsOf: () => readonly number[]): void {
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const pids = pidsOf().filter((pid) => pid !== process.pid)
    if (pids.length === 0) return
    for (const pid of pids) kill(pid)
    pause()
  }
}

/** Sleeps synchronously, for exit handlers, which cannot await. */
export function pause(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS)
}

function markOf(pid: string): string {
  if (!/^\d+$/.test(pid)) return ''
  try {
    const environment = readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0')
    return environment.find((entry) => entry.startsWith(`${MARK}=`))?.slice(MARK.length + 1) ?? ''
  } catch {
    // The process has exited, or belongs to another user.
    return ''
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch {
    // The process has already exited.
  }
}
