/** Names a run's host resources, such as network namespaces and control groups, `dlj-PID-...` after their creator. */

const PREFIX = 'dlj-'

/** The name prefix of everything that process `creator` creates. */
export function prefixOf(creator: number): string {
  return `${PREFIX}${creator}-`
}

/** Whether process `creator` created the named resource or, without `creator`, whether its creator is dead. */
export function isLeftBy(name: string, creator?: number): boolean {
  const found = /^dlj-(\d+)-/.exec(name)?.[1]
  if (found === undefined) return false
  return creator === undefined ? !isAlive(Number(found)) : Number(found) === creator
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}
