/** A broker group of one or three members for a bench or a run with faults: real processes, real files. */
import type { ChildProcess } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { adminOf, type MemberStatus } from './admin.ts'
import { freePort, killHard, projectFolder, sleep, startLogged, tailOf } from './children.ts'
import { CLUSTER_ID, groupOf, memberConfig, type MemberPlace } from './member-config.ts'

const START_MS_MAX = 60_000
const POLL_MS = 50

/** One member: where clients reach it, and its process, which changes with each start. A successor changes the id. */
export interface Member {
  id: number
  readonly clientAddress: string
  /** Where the other members reach it. */
  readonly peerAddress: string
  logFile: string
  process: ChildProcess
}

/** How members begin. */
interface Starter {
  start(id: number): ChildProcess
  succeed(member: Member, id: number): void
  refound(ids: readonly number[], clusterId: string): void
  configFileOf(id: number): string
}

/** The group did not become healthy in time, though no member ended. */
export class SlowStart extends Error {}

export class Cluster {
  readonly members: readonly Member[]
  private readonly starter: Starter

  constructor(members: readonly Member[], starter: Starter) {
    this.members = members
    this.starter = starter
  }

  addresses(): string[] {
    return this.members.map((member) => member.clientAddress)
  }

  pids(): number[] {
    return this.members.map((member) => member.process.pid ?? 0)
  }

  /** Waits until one member leads and every member follows it and has applied what it committed. */
  async healthy(): Promise<Member> {
    const until = Date.now() + START_MS_MAX
    for (;;) {
      const states = await Promise.all(this.members.map((member) => this.ask(member)))
      const leader = this.members.find((_, n) => states[n]?.role === 'leader')
      if (leader !== undefined && states.every((state) => agrees(state, leader, states))) return leader
      if (Date.now() > until) throw new SlowStart(`the group did not become healthy\n${this.logs()}`)
      await sleep(POLL_MS)
    }
  }

  private async ask(member: Member): Promise<MemberStatus | undefined> {
    if (member.process.exitCode !== null) throw new Error(`member ${member.id} ended\n${this.logs()}`)
    return adminOf(member.clientAddress).describeMember()
  }

  private logs(): string {
    return this.members.map((member) => `member ${member.id}:\n${tailOf(member.logFile, 15)}`).join('\n')
  }

  async createTopic(name: string): Promise<void> {
    const leader = await this.healthy()
    await adminOf(leader.clientAddress).createTopic(name)
  }

  /** Kills a member as `kill -9` does. */
  async kill(member: Member): Promise<void> {
    await killHard(member.process)
  }

  restart(member: Member): void {
    member.process = this.starter.start(member.id)
  }

  /** Where a member has ended for good, starts one with a new id and an empty folder. It waits to be let in. */
  succeed(member: Member, id: number): void {
    this.starter.succeed(member, id)
  }

  /** Rewrites the configurations so that the current members found a cluster with a new id, as a restore requires. */
  refound(clusterId: string): void {
    this.starter.refound(
      this.members.map(({ id }) => id),
      clusterId,
    )
  }

  configFileOf(member: Member): string {
    return this.starter.configFileOf(member.id)
  }

  async close(): Promise<void> {
    await Promise.all(this.members.map((member) => this.kill(member)))
  }
}

function agrees(
  state: MemberStatus | undefined,
  leader: Member,
  states: readonly (MemberStatus | undefined)[],
): boolean {
  const committed = Math.max(...states.map((other) => other?.commitIndex ?? 0))
  return state !== undefined && state.leaderId === leader.id && state.appliedIndex >= committed
}

/** What differs between the groups that are started. */
export interface ClusterOptions {
  /** More keys of the members' configuration. */
  readonly config?: Readonly<Record<string, unknown>>
  /** Keys that differ between members. */
  readonly configOf?: (place: MemberPlace) => Readonly<Record<string, unknown>>
  /** The folder that holds each member's data, by id; one below the cluster's folder if not given. */
  readonly dataFolder?: (id: number) => string
  /** What Node runs for a member, by id; the program of this project if not given. */
  readonly program?: (id: number) => readonly string[]
}

/** Places of `count` members on loopback, on ports that nobody uses now. */
export async function loopbackPlaces(count: number): Promise<MemberPlace[]> {
  const places: MemberPlace[] = []
  for (let id = 1; id <= count; id += 1) {
    const [clientPort, peerPort] = [await freePort(), await freePort()]
    places.push({ id, host: '127.0.0.1', clientPort, peerPort, prefix: [] })
  }
  return places
}

/** Starts `count` members on loopback with their data below `folder` and waits until they are healthy. */
export async function startCluster(count: number, folder: string): Promise<Cluster> {
  return startMembers(await loopbackPlaces(count), folder)
}

/** Starts a member at each place and waits until they are healthy. */
export async function startMembers(
  places: readonly MemberPlace[],
  folder: string,
  options: ClusterOptions = {},
): Promise<Cluster> {
  const starter = new MemberStarter(places, folder, options)
  mkdirSync(folder, { recursive: true })
  for (const place of places) starter.write(place, places)
  const members = places.map(({ id, host, clientPort, peerPort }) => ({
    id,
    clientAddress: `${host}:${clientPort}`,
    peerAddress: `${host}:${peerPort}`,
    logFile: logFileOf(folder, id),
    process: starter.start(id),
  }))
  const cluster = new Cluster(members, starter)
  await cluster.healthy()
  return cluster
}

function logFileOf(folder: string, id: number): string {
  return join(folder, `member-${id}.log`)
}

class MemberStarter implements Starter {
  readonly #places: Map<number, MemberPlace>
  readonly #count: number
  readonly #folder: string
  readonly #options: ClusterOptions
  #clusterId = CLUSTER_ID

  constructor(places: readonly MemberPlace[], folder: string, options: ClusterOptions) {
    this.#places = new Map(places.map((place) => [place.id, place]))
    this.#count = places.length
    this.#folder = folder
    this.#options = options
  }

  /** Writes the configuration of a member that knows `all`. */
  write(place: MemberPlace, all: readonly MemberPlace[], more: Readonly<Record<string, unknown>> = {}): void {
    const { config, dataFolder = (id: number) => join(this.#folder, `data-${id}`) } = this.#options
    const text = memberConfig(place, all, dataFolder(place.id), {
      ...config,
      ...this.#options.configOf?.(place),
      ...more,
    })
    writeFileSync(this.configFileOf(place.id), text)
  }

  configFileOf(id: number): string {
    return join(this.#folder, `member-${id}.yaml`)
  }

  refound(ids: readonly number[], clusterId: string): void {
    this.#clusterId = clusterId
    const places = ids.flatMap((id) => this.#places.get(id) ?? [])
    for (const place of places) this.write(place, places, { bootstrap: clusterId })
  }

  start(id: number): ChildProcess {
    const program = this.#options.program?.(id) ?? [join(projectFolder(), 'bin', 'dledger.cjs')]
    const args = [...program, 'broker', '-c', this.configFileOf(id)]
    return startLogged(args, logFileOf(this.#folder, id), this.#places.get(id)?.prefix)
  }

  succeed(member: Member, id: number): void {
    const before = this.#places.get(member.id)
    if (before === undefined) throw new Error(`member ${member.id} has no place`)
    const place = { ...before, id }
    this.#places.set(id, place)
    const joining = { group: groupOf(this.#count), bootstrap: undefined, join: this.#clusterId }
    this.write(place, [place], joining)
    member.id = id
    member.logFile = logFileOf(this.#folder, id)
    member.process = this.start(id)
  }
}
