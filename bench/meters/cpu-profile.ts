/** CPU profiles of a group's leader and of one follower, as files for Chrome's DevTools and as a printed summary. */
import { copyFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs'
import type { Profiler } from 'node:inspector'
import { basename, dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Group } from '../../harness/group.ts'
import { sleep } from '../../harness/wait.ts'
import { benchProgram } from '../support/children.ts'
import { short } from '../support/report.ts'

const ENTRIES_PRINTED = 20
const WRITE_MS_MAX = 20_000

/** The arguments of Node that let `profileMembers` profile a member, once. `folder` is that of its group. */
export function profilerArguments(folder: string, id: number): string[] {
  const url = pathToFileURL(benchProgram('meters/profiler'))
  url.searchParams.set('file', fileOf(folder, id))
  return ['--import', url.href]
}

/**
 * Profiles from when `run` calls `begin` until it ends. Writes `PREFIX-leader.cpuprofile` and
 * `PREFIX-follower.cpuprofile`.
 */
export async function profileMembers(
  group: Group,
  folder: string,
  prefix: string,
  run: (begin: () => void) => Promise<unknown>,
): Promise<void> {
  const leader = await group.healthy()
  const members = [leader, ...group.members.filter((member) => member !== leader).slice(0, 1)]
  const toggle = (): void => {
    for (const member of members) member.process?.kill('SIGUSR2')
  }
  await run(toggle)
  toggle()
  mkdirSync(dirname(prefix), { recursive: true })
  const deadline = Date.now() + WRITE_MS_MAX
  for (const member of members) {
    while (!existsSync(fileOf(folder, member.id)) && Date.now() < deadline) await sleep(50)
    const file = `${prefix}-${member === leader ? 'leader' : 'follower'}.cpuprofile`
    copyFileSync(fileOf(folder, member.id), file)
    printSelfTimes(file)
  }
}

function fileOf(folder: string, id: number): string {
  return join(folder, `member-${id}.cpuprofile`)
}

function printSelfTimes(file: string): void {
  const { nodes, samples = [] } = JSON.parse(readFileSync(file, 'utf8')) as Profiler.Profile
  const hits = new Map<string, number>()
  for (const { callFrame, hitCount = 0 } of nodes) {
    const name = `${callFrame.functionName || '(anonymous)'} ${basename(callFrame.url)}:${callFrame.lineNumber + 1}`
    hits.set(name, (hits.get(name) ?? 0) + hitCount)
  }
  console.log(`${file}, self time of the main thread:`)
  for (const [name, count] of [...hits].sort((a, b) => b[1] - a[1]).slice(0, ENTRIES_PRINTED)) {
    console.log(`${short((100 * count) / samples.length).padStart(7)}% ${name}`)
  }
}
