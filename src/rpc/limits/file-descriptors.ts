/** The file descriptors of this process: how many it may open, and how many are open. */
import { readFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'

export interface Descriptors {
  /** Infinity where there is no limit. */
  readonly limit: number
  /** `undefined` when they cannot be counted. */
  countOpen(): Promise<number | undefined>
}

/** Reads the effective limit, which Node raises to the hard limit at its start. */
export function processDescriptors(): Descriptors {
  const directory = process.platform === 'linux' ? '/proc/self/fd' : '/dev/fd'
  return {
    limit: limitInProc() ?? limitInReport(),
    countOpen: () =>
      readdir(directory).then(
        (names) => names.length,
        () => undefined,
      ),
  }
}

function limitInProc(): number | undefined {
  try {
    const soft = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1]
    return soft === undefined ? undefined : Number(soft)
  } catch {
    return undefined
  }
}

/** Portable but slow, because the report describes every handle of the process. */
function limitInReport(): number {
  const report = process.report.getReport() as { userLimits?: { open_files?: { soft?: unknown } } }
  const soft = report.userLimits?.open_files?.soft
  return typeof soft === 'number' ? soft : Number.POSITIVE_INFINITY
}
