/** The system that faults act on: the group, its network and its disks, with waits for recovery. */
import type { ChildProcess } from 'node:child_process'
import { adminOf, type MemberStatus } from '../../bench/admin.ts'
import { killHard, sleep, tailOf } from '../../bench/children.ts'
import type { Cluster, Member } from '../../bench/cluster.ts'
import type { ImageDisks } from '../cluster/image-disks.ts'
import type { Programs } from '../cluster/programs.ts'
import type { Throttle } from '../cluster/throttle.ts'
import type { NameServer } from '../name-server.ts'
import { runScript } from '../scripts.ts'

const POLL_MS = 50
const END_MS_MAX = 10_000

/** The group did not recover in time. On an overloaded machine this is inconclusive. */
export class SlowGroup extends Error {}

export interface SceneParts {
  readonly cluster: Cluster
  /** The file that the fault scripts read; empty without namespaces. */
  readonly nodesFile: string
  readonly disks: ImageDisks | undefined
  readonly nameServer: NameServer | undefined
  readonly programs: Programs
  readonly throttle: Throttle
  /** The data directory of a member, by its id. */
  readonly dataFolder: (id: number) => string
}

export class Scene {
  readonly cluster: Cluster
  readonly disks: ImageDisks | undefined
  readonly nameServer: NameServer | undefined
  readonly programs: Programs
  readonly throttle: Throttle
  readonly dataFolder: (id: number) => string
  readonly #nodesFile: string

  constructor(parts: SceneParts) {
    this.cluster = parts.cluster
    this.disks = parts.disks
    this.nameServer = parts.nameServer
    this.programs = parts.programs
    this.throttle = parts.throttle
    this.dataFolder = parts.dataFolder
    this.#nodesFile = parts.nodesFile
  }

  readonly buildOf = (id: number): string => this.programs.buildOf(id)

  /** The member that reports leading the latest term; the first member if none reports leading. */
  async leader(): Promise<Member> {
    const { members } = this.cluster
    const states = await this.states()
    const leading = members.filter((_, n) => states[n]?.role === 'leader')
    const termOf = (member: Member): number => states[members.indexOf(member)]?.term ?? 0
    const newest = leading.sort((a, b) => termOf(b) - termOf(a))[0] ?? members[0]
    if (newest === undefined) throw new Error('the group has no members')
    return newest
  }

  states(): Promise<(MemberStatus | undefined)[]> {
    return Promise.all(this.cluster.members.map((member) => this.stateOf(member)))
  }

  /** `undefined` if the member does not respond. For a suspended member this takes two seconds. */
  stateOf(member: Member): Promise<MemberStatus | undefined> {
    return adminOf(member.clientAddress).describeMember()
  }

  /** Waits until all follow one leader. Throws `SlowGroup` on timeout, or `Error` if one exited, with the log tails. */
  async settled(msMax: number): Promise<void> {
    const end = performance.now() + msMax
    for (;;) {
      const ended = this.ended().map((member) => `member ${member.id}`)
      if (ended.length > 0) throw new Error(`${ended.join(', ')} ended by itself\n${this.lastWords()}`)
      const states = await this.states()
      const leaders = new Set(states.map((state) => state?.leaderId ?? 0))
      if (leaders.size === 1 && !leaders.has(0)) return
      if (performance.now() > end)
        throw new SlowGroup(`the group did not settle in ${msMax} ms\n${this.lastWords()}`)
      await sleep(POLL_MS)
    }
  }

  /** Waits until all members have applied the current commit index. Throws `SlowGroup`, naming those that lag. */
  async level(msMax: number): Promise<void> {
    const end = performance.now() + msMax
    const goal = Math.max(...(await this.states()).map((state) => state?.commitIndex ?? 0))
    for (;;) {
      const states = await this.states()
      const behind = this.cluster.members.flatMap(({ id }, n) => {
        const applied = states[n]?.appliedIndex ?? 0
        return applied < goal ? [`member ${id} did not catch up: it has applied ${applied} of ${goal}`] : []
      })
      if (behind.length === 0) return
      if (performance.now() > end) throw new SlowGroup(`${behind.join(', ')}\n${this.lastWords()}`)
      await sleep(POLL_MS)
    }
  }

  /** The members whose processes have exited. */
  ended(): Member[] {
    return this.cluster.members.filter((member) => !isAlive(member.process))
  }

  restart(member: Member): void {
    if (!isAlive(member.process)) this.cluster.restart(member)
  }

  /** Starts a new member, on a new disk, in place of a permanently lost one. It waits to be added to the group. */
  succeed(member: Member, id: number): void {
    this.disks?.lose(member.id)
    this.programs.upgrade(id)
    this.cluster.succeed(member, id)
  }

  /** Stops a member gracefully and waits for its exit. Kills it after `END_MS_MAX`. */
  async terminate(member: Member): Promise<void> {
    if (!isAlive(member.process)) return
    const gone = new Promise<void>((resolve) => member.process.once('exit', () => resolve()))
    member.process.kill('SIGTERM')
    await Promise.race([gone, sleep(END_MS_MAX)])
    await killHard(member.process)
  }

  script(name: string, ...args: readonly string[]): Promise<string> {
    return runScript(this.#nodesFile, name, ...args)
  }

  lastWords(): string {
    return this.cluster.members
      .map((member) => `member ${member.id}:\n${tailOf(member.logFile, 8)}`)
      .join('\n')
  }
}

export function isAlive(child: ChildProcess): boolean {
  return child.exitCode === null && child.signalCode === null
}
