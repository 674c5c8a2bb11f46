/**
 * The memory limit of this process: the lowest limit of its cgroup and of that cgroup's ancestors, in cgroup v1 or v2.
 * `process.constrainedMemory()` does not suffice, because it ignores the ancestors.
 */
import { readFileSync } from 'node:fs'
import { posix } from 'node:path'

/** Returns the text of a file, or an empty text if it cannot be read. */
export type ReadText = (path: string) => string

/** Bytes, or `undefined` without a limit. */
export function detectMemoryLimit(read: ReadText = readOrEmpty): number | undefined {
  const cgroups = read('/proc/self/cgroup')
  const v1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(cgroups)?.[1]
  const v2 = /^0::(.*)$/m.exec(cgroups)?.[1]
  const mounts = read('/proc/self/mountinfo').split('\n')
  const texts =
    v1 === undefined
      ? directoriesOf(v2, mounts, / - cgroup2 /).flatMap((directory) => [
          read(`${directory}/memory.max`),
          read(`${directory}/memory.high`),
        ])
      : directoriesOf(v1, mounts, / - cgroup \S+ \S*\bmemory\b/).flatMap((directory) => [
          read(`${directory}/memory.limit_in_bytes`),
          // This one includes the ancestors that a container cannot see.
          /^hierarchical_memory_limit (\d+)$/m.exec(read(`${directory}/memory.stat`))?.[1] ?? '',
        ])
  // Without a limit, v2 reports "max" and v1 a number near 2^63.
  const limits = texts.map(Number).filter((bytes) => Number.isSafeInteger(bytes) && bytes > 0)
  return limits.length === 0 ? undefined : Math.min(...limits)
}

/** The directories of a cgroup and of its visible ancestors. See proc_pid_mountinfo(5) for the fields of a mount. */
function directoriesOf(cgroup: string | undefined, mounts: readonly string[], type: RegExp): string[] {
  if (cgroup === undefined) return []
  return mounts
    .filter((line) => type.test(line))
    .flatMap((line) => {
      const [root = '/', mountPoint = '/'] = line.split(' ').slice(3, 5).map(unescapeField)
      const steps = posix.relative(root, cgroup).split('/').filter(Boolean)
      if (steps[0] === '..') return []
      return [mountPoint, ...steps.map((_, at) => posix.join(mountPoint, ...steps.slice(0, at + 1)))]
    })
}

function unescapeField(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)))
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
