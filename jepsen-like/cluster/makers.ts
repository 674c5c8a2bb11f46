/** Names a run's host resources, such as network namespaces and control groups, `dlj-PID-...` after their creator. */

const PREFIX = 'dlj-'

/** The name prefix of everything that process `maker` creates. */
export function prefixOf(maker: number): string {
  return `${PREFIX}${maker}-`
}

/** Whether process `maker` created the named resource or, without `maker`, whether its creator is dead. */
export function isLeftBy(name: string, maker?: number): boolean {
  const found = /^dlj-(\d+)-/.exec(name)?.[1]
  if (found === undefined) return false
  return maker === undefined ? !isAlive(Number(found)) : Number(found) === maker
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}
