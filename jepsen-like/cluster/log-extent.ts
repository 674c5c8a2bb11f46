/** Where the members' logs start and end, read from the names and sizes of their segment files. */
import { statSync } from 'node:fs'
import { segmentsOf, startOf } from './bit-rot.ts'

/** Log positions. */
export interface LogExtent {
  readonly start: number
  readonly end: number
}

/**
 * At least one member has deleted the log below `start`, and a majority has it up to `end`. Returns `undefined` while
 * any member's log is unreadable, as when its disk has failed or is being replaced.
 */
export function extentOf(dataFolders: readonly string[]): LogExtent | undefined {
  const extents = dataFolders.flatMap((folder) => memberExtent(folder) ?? [])
  const end = extents.map((extent) => extent.end).sort((a, b) => b - a)[Math.floor(dataFolders.length / 2)]
  if (end === undefined || extents.length < dataFolders.length) return undefined
  return { start: Math.max(...extents.map(({ start }) => start)), end }
}

function memberExtent(dataFolder: string): LogExtent | undefined {
  try {
    const segments = segmentsOf(dataFolder)
    const [first, last] = [segments[0], segments.at(-1)]
    if (first === undefined || last === undefined) return undefined
    return { start: startOf(first), end: startOf(last) + statSync(last).size }
  } catch {
    // A fault has made the directory unreadable, or removed it.
    return undefined
  }
}
