/** The system that faults act on: the group, its network and its disks, with waits for recovery. */
import type { MemberStatus } from '../../harness/clients/admin.ts'
import { type Group, GroupTimeout } from '../../harness/group.ts'
import type { Member } from '../../harness/member.ts'
import type { NameServerProcess } from '../../harness/name-server.ts'
import { sleep } from '../../harness/wait.ts'
import type { ImageDisks } from '../cluster/image-disks.ts'
import type { Programs } from '../cluster/programs.ts'
import { checkSingleHistory } from '../cluster/single-history.ts'
import type { Throttle } from '../cluster/throttle.ts'
import { runScript } from '../scripts.ts'
import { HANG_MS } from '../verdict.ts'

const POLL_MS = 50
const END_MS_MAX = 10_000

export interface FaultContextParts {
  readonly cluster: Group
  /** The file that the fault scripts read; empty without namespaces. */
  readonly nodesFile: string
  readonly disks: ImageDisks | undefined
  readonly nameServer: NameServerProcess | undefined
  readonly programs: Programs
  readonly throttle: Throttle
}

export class FaultContext {
  readonly cluster: Group
  readonly disks: ImageDisks | undefined
  readonly nameServer: NameServerProcess | undefined
  readonly programs: Programs
  readonly throttle: Throttle
  readonly #nodesFile: string

  constructor(parts: FaultContextParts) {
    this.cluster = parts.cluster
    this.disks = parts.disks
    this.nameServer = parts.nameServer
    this.programs = parts.programs
    this.throttle = parts.throttle
    this.#nodesFile = parts.nodesFile
  }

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
    return member.admin.describeMember()
  }

  /**
   * Waits until all members follow one leader. Returns the milliseconds that this took after all of them answered, so
   * that the start of a process does not count. Throws `GroupTimeout`, or `Error` if a member exited, with the log tails.
   */
  async settled(): Promise<number> {
    const end = performance.now() + HANG_MS
    checkSingleHistory(this.cluster.members)
    let answeredMs = Number.POSITIVE_INFINITY
    for (;;) {
      const ended = this.ended().map((member) => `member ${member.id}`)
      if (ended.length > 0) throw new Error(`${ended.join(', ')} ended by itself\n${this.cluster.tails()}`)
      const states = await this.states()
      if (states.some((state) => state?.role === 'refused')) checkSingleHistory(this.cluster.members)
      if (!states.includes(undefined)) answeredMs = Math.min(answeredMs, performance.now())
      const leaders = new Set(states.map((state) => state?.leaderId ?? 0))
      if (leaders.size === 1 && !leaders.has(0)) return Math.round(performance.now() - answeredMs)
      if (performance.now() > end)
        throw new GroupTimeout(`the group did not settle in ${HANG_MS} ms\n${this.cluster.tails()}`)
      await sleep(POLL_MS)
    }
  }

  /** Waits until all members have applied the current commit index. Throws `GroupTimeout`, naming those that lag. */
  async level(): Promise<void> {
    const end = performance.now() + HANG_MS
    const goal = Math.max(...(await this.states()).map((state) => state?.commitIndex ?? 0))
    for (;;) {
      const states = await this.states()
      const behind = this.cluster.members.flatMap(({ id }, n) => {
        const applied = states[n]?.appliedIndex ?? 0
        return applied < goal ? [`member ${id} did not catch up: it has applied ${applied} of ${goal}`] : []
      })
      if (behind.length === 0) return
      if (performance.now() > end) throw new GroupTimeout(`${behind.join(', ')}\n${this.cluster.tails()}`)
      await sleep(POLL_MS)
    }
  }

  /** The members whose processes have exited. */
  ended(): Member[] {
    return this.cluster.members.filter((member) => !member.alive)
  }

  restart(member: Member): void {
    if (!member.alive) member.start()
  }

  /** Starts a new member, on a new disk, in place of a permanently lost one. It waits to be added to the group. */
  succeed(member: Member, id: number): void {
    this.disks?.lose(member.id)
    member.program = this.programs.newer
    this.cluster.succeed(member, id)
  }

  /** Stops a member gracefully and waits for its exit. Kills it after `END_MS_MAX`. */
  async terminate(member: Member): Promise<void> {
    await Promise.race([member.signal('SIGTERM'), sleep(END_MS_MAX)])
    await member.signal('SIGKILL')
  }

  script(name: string, ...args: readonly string[]): Promise<string> {
    return runScript(this.#nodesFile, name, ...args)
  }
}
