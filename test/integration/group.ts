/**
 * A broker group of real processes for integration tests: real sockets, real files, real signals. Everything
 * that was started is ended again, by pid, when the group closes or the test process ends.
 */
import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process'
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stringify } from 'yaml'
import type { Credentials } from '../../src/rpc/client-security.ts'
import { Admin, type MemberStatus } from './admin.ts'

export const PROGRAM =
  process.env['DLEDGER_PROGRAM'] ?? join(import.meta.dirname, '..', '..', 'bin', 'dledger.cjs')
const HEALTHY_MS_MAX = 30_000
const started = new Set<ChildProcess>()

process.on('exit', () => {
  for (const child of started) child.kill('SIGKILL')
})

export interface GroupOptions {
  readonly count?: number
  /** More keys of the members' configuration. */
  readonly config?: Readonly<Record<string, unknown>>
  /** Keys for one member, by id. They replace those of `config`. */
  readonly memberConfig?: (id: number) => Readonly<Record<string, unknown>>
  /** The user that `Member.admin` calls as. */
  readonly user?: Credentials | undefined
  /** The folder that holds each member's data, by id; a folder of the group's own if not given. */
  readonly dataFolder?: (id: number) => string
  /** Each member's client address, by id; 127.0.0.1 with a port of its own if not given. */
  readonly clientAddress?: (id: number) => string
  /** The `dledger` executable that the members start with. Default: this build's. */
  readonly program?: string | undefined
}

export class Member {
  readonly id: number
  readonly endpoint: string
  readonly peerPort: number
  readonly folder: string
  readonly dataFolder: string
  readonly admin: Admin
  process: ChildProcess | null = null
  /** The executable for the next start. */
  program = PROGRAM

  constructor(id: number, endpoint: string, peerPort: number, folder: string, dataFolder: string) {
    this.id = id
    this.endpoint = endpoint
    this.peerPort = peerPort
    this.folder = folder
    this.dataFolder = dataFolder
    this.admin = new Admin(this.endpoint)
  }

  get configFile(): string {
    return join(this.folder, `member-${this.id}.yaml`)
  }

  get logFile(): string {
    return join(this.folder, `member-${this.id}.log`)
  }

  get alive(): boolean {
    return this.process !== null && this.process.exitCode === null && this.process.signalCode === null
  }

  /** `openFilesMax` is the `ulimit -n` of the process. */
  start(openFilesMax?: number): void {
    const log = openSync(this.logFile, 'a')
    const args = [this.program, 'broker', '-c', this.configFile]
    const options: SpawnOptions = { stdio: ['ignore', log, log] }
    const child =
      openFilesMax === undefined
        ? spawn(process.execPath, args, options)
        : spawn(
            'sh',
            ['-c', `ulimit -n ${openFilesMax} && exec "$@"`, 'sh', process.execPath, ...args],
            options,
          )
    closeSync(log)
    started.add(child)
    child.once('exit', () => started.delete(child))
    this.process = child
  }

  /** Sends a signal; for SIGKILL and SIGTERM resolves when the process is gone. */
  async signal(signal: 'SIGKILL' | 'SIGTERM' | 'SIGSTOP' | 'SIGCONT'): Promise<void> {
    const child = this.process
    if (child === null || !this.alive) return
    const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()))
    child.kill(signal)
    if (signal === 'SIGKILL' || signal === 'SIGTERM') await gone
  }

  /** What the member wrote to its log. */
  log(): string {
    return readFileSync(this.logFile, 'utf8')
  }
}

export class Group {
  readonly members: Member[]
  readonly folder: string

  private constructor(members: Member[], folder: string) {
    this.members = members
    this.folder = folder
  }

  /** Starts a new group and waits until it is healthy. */
  static async start(options: GroupOptions = {}): Promise<Group> {
    const count = options.count ?? 3
    const folder = mkdtempSync(join(tmpdir(), 'dledger-group-'))
    const members: Member[] = []
    for (let id = 1; id <= count; id++) {
      const dataFolder = options.dataFolder?.(id) ?? join(folder, `data-${id}`)
      const endpoint = options.clientAddress?.(id) ?? `127.0.0.1:${await freePort()}`
      members.push(new Member(id, endpoint, await freePort(), folder, dataFolder))
    }
    const group = new Group(members, folder)
    for (const member of members) {
      member.admin.user = options.user
      member.program = options.program ?? PROGRAM
      group.#writeConfig(member, { ...options.config, ...options.memberConfig?.(member.id) })
    }
    for (const member of members) member.start()
    try {
      await group.healthy()
    } catch (error) {
      await group.close()
      throw error
    }
    return group
  }

  /** Starts one more member with an empty folder, which waits to be made one of the group. It is not counted yet. */
  async joining(id: number, clusterId = 'integration-test'): Promise<Member> {
    const dataFolder = join(this.folder, `data-${id}`)
    const endpoint = `127.0.0.1:${await freePort()}`
    const member = new Member(id, endpoint, await freePort(), this.folder, dataFolder)
    this.#writeConfig(member, {
      bootstrap: undefined,
      join: clusterId,
      members: [addressesOf(member)],
    })
    member.start()
    return member
  }

  get endpoints(): string[] {
    return this.members.map((member) => member.endpoint)
  }

  member(id: number): Member {
    const member = this.members.find((one) => one.id === id)
    if (member === undefined) throw new Error(`there is no member ${id}`)
    return member
  }

  others(member: Member): Member[] {
    return this.members.filter((one) => one !== member)
  }

  /** The states of the members that answer. */
  async states(): Promise<Map<Member, MemberStatus>> {
    const states = new Map<Member, MemberStatus>()
    await Promise.all(
      this.members.map(async (member) => {
        const state = await member.admin.describeMember()
        if (state !== undefined) states.set(member, state)
      }),
    )
    return states
  }

  /** Waits until a member leads and says so. */
  async leader(): Promise<Member> {
    return this.#until('a leader', async () => {
      for (const [member, state] of await this.states()) {
        if (state.role === 'leader' && state.appliedIndex >= state.commitIndex) return member
      }
      return undefined
    })
  }

  /** Waits until all members follow one leader and have applied everything. Returns the leader. */
  async healthy(): Promise<Member> {
    return this.#until('all members agree', async () => {
      const states = await this.states()
      if (states.size < this.members.length) return undefined
      const leader = [...states].find(([, state]) => state.role === 'leader')
      if (leader === undefined) return undefined
      const same = [...states.values()].every(
        (state) => state.leaderId === leader[0].id && state.appliedIndex === leader[1].commitIndex,
      )
      return same ? leader[0] : undefined
    })
  }

  /** Waits until all members have the same digest at the same index, and returns it. */
  async sameDigest(): Promise<string> {
    return this.#until('equal digests at an equal index', async () => {
      const states = [...(await this.states()).values()]
      if (states.length < this.members.length) return undefined
      const last = states.map((state) => state.digests.at(-1))
      const first = last[0]
      if (first === undefined || last.some((digest) => digest?.index !== first.index)) return undefined
      const digests = new Set(last.map((digest) => digest?.digest))
      if (digests.size > 1) throw new Error(`digests differ at ${first.index}: ${[...digests].join(', ')}`)
      return first.digest
    })
  }

  async close(): Promise<void> {
    for (const member of this.members) {
      await member.signal('SIGCONT')
      await member.signal('SIGKILL')
      member.admin.close()
    }
    rmSync(this.folder, { recursive: true, force: true })
  }

  #writeConfig(member: Member, more: Readonly<Record<string, unknown>>): void {
    mkdirSync(member.dataFolder, { recursive: true })
    const config = {
      group: 'broker-test',
      id: member.id,
      data: member.dataFolder,
      bootstrap: 'integration-test',
      members: this.members.map(addressesOf),
      ...more,
    }
    writeFileSync(member.configFile, stringify(config))
  }

  async #until<T>(what: string, look: () => Promise<T | undefined>): Promise<T> {
    const end = Date.now() + HEALTHY_MS_MAX
    for (;;) {
      const found = await look()
      if (found !== undefined) return found
      if (Date.now() > end) throw new Error(`waited in vain for ${what}\n${this.#tails()}`)
      await sleep(50)
    }
  }

  #tails(): string {
    return this.members
      .map((member) => `member ${member.id}: ${member.log().split('\n').slice(-12).join('\n')}`)
      .join('\n')
  }
}

function addressesOf(member: Member): {
  readonly id: number
  readonly client: string
  readonly peer: string
} {
  return { id: member.id, client: member.endpoint, peer: `127.0.0.1:${member.peerPort}` }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}

/** At least the number of workers of the project `concurrent` in vitest.config.ts. */
const PORT_SETS = 4
const PORTS_PER_SET = 2_000
/** Below the ephemeral range, so that no outgoing connection or `listen(0)` takes the port of a stopped member. */
const PORT_FIRST = 12_000
/** Test files that run side by side draw from disjoint sets. */
const OWN_PORT_FIRST = PORT_FIRST + (Number(process.env['VITEST_POOL_ID'] ?? 0) % PORT_SETS) * PORTS_PER_SET
/** A random start keeps separate test runs on one machine apart. */
let portCursor = Math.floor(Math.random() * PORTS_PER_SET)

/** A port of this machine that nobody uses now, and that was not given recently. */
export async function freePort(): Promise<number> {
  for (let tries = 0; tries < PORTS_PER_SET; tries++) {
    const port = OWN_PORT_FIRST + (portCursor++ % PORTS_PER_SET)
    if (await isFree(port)) return port
  }
  throw new Error(`all ${PORTS_PER_SET} ports from ${OWN_PORT_FIRST} on are in use`)
}

export function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
