/** What faults work on: the group, its network and disks, and the pauses between them. */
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

/** The group did not become well in time. On a machine with too little time for all that proves nothing. */
export class SlowGroup extends Error {}

/** What a scene is made of. */
export interface SceneParts {
  readonly cluster: Cluster
  /** The file that the fault scripts read; empty without namespaces. */
  readonly nodesFile: string
  readonly disks: ImageDisks | undefined
  readonly nameServer: NameServer | undefined
  readonly programs: Programs
  readonly throttle: Throttle
  /** The data of a member, by its id. */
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

  /** The one who leads in the latest term that anybody tells; the first member if nobody does. */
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

  /** `undefined` when the member does not answer. One that is stopped takes two seconds not to. */
  stateOf(member: Member): Promise<MemberStatus | undefined> {
    return adminOf(member.clientAddress).describeMember()
  }

  /** Waits until all follow one leader; throws with their last words, `SlowGroup` when nobody ended by himself. */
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

  /** Waits until all have applied what is committed now; throws `SlowGroup` with the names of those who have not. */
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

  /** Members that ended although nobody ended them. */
  ended(): Member[] {
    return this.cluster.members.filter((member) => !isAlive(member.process))
  }

  restart(member: Member): void {
    if (!isAlive(member.process)) this.cluster.restart(member)
  }

  /** Where a member has ended for good, starts a new one that waits to be let in. Its disk is another one. */
  succeed(member: Member, id: number): void {
    this.disks?.lose(member.id)
    this.programs.upgrade(id)
    this.cluster.succeed(member, id)
  }

  /** Asks a member to end in order and waits for it. */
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
