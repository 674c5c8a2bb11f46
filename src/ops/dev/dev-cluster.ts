/** The development cluster at work: starts everything, tells of changes, and stops everything. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { CONFIG_DEFAULTS, type ChildMessage } from '../../config/config.ts'
import { BrokerError } from '../../base/errors.ts'
import { loadOrCreateCertificate } from '../../rpc/tls/certificate.ts'
import type { Credentials } from '../../rpc/client-security.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import { RealClock } from '../../store/real-clock.ts'
import type { AdminClient, CoverageListener } from '../clients/admin-client.ts'
import { type ChildPlan, DevChildren, RESTART_MS } from './dev-children.ts'
import { type DevDirectory, foundedGroups } from './dev-directory.ts'
import { runUntilDone } from './dev-join.ts'
import { clientEndpoints, type DevShape, processesOf, TLS_FOLDER, USER_FILE } from './dev-plan.ts'
import { endText, killLine } from './process-texts.ts'
import { awaitUser, writeUser } from './dev-user.ts'
import { PROGRAM_VERSION } from '../../observe/version.ts'

export const DEV_TOPIC = 'hello'
const TELL_AFTER_MS = 2_000
const TOPIC_MS_MAX = 20_000
const LOG_IN_CALL_MS = 2_000
const WINDOWS = process.platform === 'win32'

/** A process that runs. */
export interface RunningProcess {
  readonly name: string
  readonly pid: number
}

/** What the welcome tells. */
export interface Welcome {
  readonly version: string
  readonly shape: DevShape
  readonly folder: string
  /** The certificate of the authority that clients with TLS may want to name as trusted. */
  readonly caPath: string
  readonly topic: string
  readonly leaderId: number
  readonly processes: readonly RunningProcess[]
  /** How long the start took. */
  readonly ms: number
  readonly windows: boolean
}

/** Receives what happens in the cluster. */
export interface DevListener {
  /** A process has ended, restarted or changed its role since the start completed. */
  changed(text: string): void
  /** The start is still waiting for `what`. */
  waiting(what: string): void
  readonly onCoverage: CoverageListener
}

export class DevCluster {
  readonly #listener: DevListener
  readonly #shape: DevShape
  readonly #folder: DevDirectory
  readonly #user: Credentials | undefined
  readonly #children: DevChildren
  readonly #waiting = new Set<string>()
  readonly #lastRole = new Map<string, string>()
  /** By the index of the broker group. */
  readonly #leaders = new Map<number, { readonly id: number; readonly term: number }>()
  readonly #groupOf = new Map<string, number>()
  #welcomed = false
  #changed: () => void = () => {}
  #failed: (error: BrokerError) => void = () => {}
  readonly #failure: Promise<never>

  /** Rule: there is a `user` exactly if `shape.hasAuth`. */
  constructor(shape: DevShape, folder: DevDirectory, listener: DevListener, user?: Credentials) {
    this.#listener = listener
    this.#user = user
    this.#shape = shape
    this.#folder = folder
    this.#failure = new Promise<never>((_, reject) => {
      this.#failed = reject
    })
    // It is awaited only during the start; after that nobody is interested.
    this.#failure.catch(() => {})
    this.#children = new DevChildren({
      message: (name, pid, message) => this.#heard(name, pid, message),
      ended: (name, pid, code, signal) => this.#ended(name, pid, code, signal),
      started: (name, pid) => {
        if (this.#welcomed) this.#listener.changed(`${name} was restarted, pid ${pid}`)
      },
    })
  }

  /** Starts all processes and returns what runs. Rejects with `BrokerError` when one of them cannot start. */
  async start(): Promise<Welcome> {
    const tls = await loadOrCreateCertificate(join(this.#folder.path, TLS_FOLDER), [], Date.now())
    const note = this.#folder.load()
    const { founded = false, hasUsers = false } = note ?? {}
    const { groups = 1 } = this.#shape
    const planned = this.#folder.prepare(this.#shape, (...founding) => processesOf(this.#shape, ...founding))
    for (const { name, group } of planned) if (group !== undefined) this.#groupOf.set(name, group)
    // Credentials that may be refused do not replace those that worked.
    if (this.#user !== undefined && !(hasUsers && existsSync(join(this.#folder.path, USER_FILE))))
      writeUser(this.#folder.path, this.#user)
    for (const one of planned) this.#waiting.add(one.name)
    for (const one of planned) this.#children.start(this.#planOf(one))
    await this.#until(
      () => this.#waiting.size === 0,
      () => `${[...this.#waiting].join(', ')} to open`,
    )
    await this.#until(
      () => this.#leaders.size === groups,
      () => 'the members to elect a leader',
    )
    if (this.#user !== undefined) await this.#logIn(this.#user, hasUsers)
    if (groups > Math.max(1, foundedGroups(note))) await this.#join(groups)
    if (!founded) await this.#makeTopic()
    this.#folder.founded(this.#shape)
    this.#welcomed = true
    return {
      version: PROGRAM_VERSION,
      shape: this.#shape,
      folder: this.#folder.path,
      caPath: tls.caPath,
      topic: DEV_TOPIC,
      leaderId: this.#leaders.get(0)?.id ?? 0,
      processes: [...this.#children.pids()].map(([name, pid]) => ({ name, pid })),
      ms: performance.now(),
      windows: WINDOWS,
    }
  }

  /** Stops all processes. */
  async stop(): Promise<void> {
    // Ends whatever the start still waits for.
    this.#failed(new BrokerError('CANCELLED', 'the cluster is being stopped'))
    await this.#children.stop()
  }

  /** Ends all processes at once. */
  kill(): void {
    this.#children.kill()
  }

  #planOf(one: Parameters<DevDirectory['configFile']>[0]): ChildPlan {
    return {
      name: one.name,
      args: [one.command, '-c', this.#folder.configFile(one)],
      logFile: this.#folder.logFile(one),
    }
  }

  #heard(name: string, pid: number, message: ChildMessage): void {
    if (message.type === 'ready') this.#waiting.delete(name)
    if (message.type === 'failed') this.#fail(name, message.message)
    if (message.type === 'role') this.#roleChanged(name, pid, message)
    this.#changed()
  }

  #roleChanged(name: string, pid: number, message: Extract<ChildMessage, { type: 'role' }>): void {
    const { term, leaderId } = message
    const group = this.#groupOf.get(name) ?? 0
    if (leaderId !== 0 && term >= (this.#leaders.get(group)?.term ?? 0))
      this.#leaders.set(group, { id: leaderId, term })
    const words = roleText(name, pid, message)
    if (this.#welcomed && this.#lastRole.get(name) !== words) this.#listener.changed(words)
    this.#lastRole.set(name, words)
  }

  #ended(name: string, pid: number, code: number | null, signal: string | null): void {
    const text = endText(name, pid, code, signal)
    if (this.#welcomed) this.#listener.changed(`${text}; restarting it in ${RESTART_MS / 1_000} s`)
    else this.#fail(name, text)
  }

  /** Before the welcome a process that fails ends the start; afterwards it is told. */
  #fail(name: string, why: string): void {
    if (this.#welcomed) {
      this.#listener.changed(`${name}: ${why}`)
      return
    }
    const log = `${this.#folder.path}/logs`
    this.#failed(new BrokerError('CLOSED', `${name} cannot start: ${why} (its log is in ${log})`))
  }

  /** Waits for news of the processes until `holds`; says for what when it takes long. */
  async #until(holds: () => boolean, what: () => string): Promise<void> {
    const reached = new Promise<void>((resolve) => {
      this.#changed = () => {
        if (holds()) resolve()
      }
      this.#changed()
    })
    await this.#told(Promise.race([reached, this.#failure]), what)
  }

  async #told<T>(work: Promise<T>, what: () => string): Promise<T> {
    const teller = setInterval(() => this.#listener.waiting(what()), TELL_AFTER_MS)
    try {
      return await work
    } finally {
      clearInterval(teller)
    }
  }

  /** Waits until every member accepts the user, and signs all later calls as that user. */
  async #logIn(user: Credentials, hasUsers: boolean): Promise<void> {
    const { configureConnections, openCliClient } = await import('../clients/connections.ts')
    configureConnections({ credentials: user })
    const done = new AbortController()
    const call = async (address: string): Promise<void> => {
      await using client = openCliClient<AdminCalls>({ service: 'dledger.v1.Admin', address })
      await client.call('DescribeMember', {}, { timeoutMs: LOG_IN_CALL_MS, signal: done.signal })
    }
    const accepted = awaitUser(clientEndpoints(this.#shape), call, hasUsers, new RealClock(), done.signal)
    try {
      await this.#told(Promise.race([accepted, this.#failure]), () => 'the members to accept the super user')
    } finally {
      done.abort()
    }
    writeUser(this.#folder.path, user)
  }

  async #join(groups: number): Promise<void> {
    const endpoints = Array.from(
      { length: groups },
      (_, group) => clientEndpoints(this.#shape, group)[0],
    ).join(',')
    const done = new AbortController()
    const joined = runUntilDone(['cluster', 'join', '-e', endpoints], this.#user, done.signal)
    try {
      await this.#told(Promise.race([joined, this.#failure]), () => 'the broker groups to join')
    } finally {
      done.abort()
    }
  }

  async #makeTopic(): Promise<void> {
    // Loaded only here: a cluster that has its topic starts faster without it.
    const { AdminClient } = await import('../clients/admin-client.ts')
    using client = new AdminClient(clientEndpoints(this.#shape), this.#listener.onCoverage)
    await this.#told(
      Promise.race([createTopic(client), this.#failure]),
      () => `topic ${DEV_TOPIC} to be created`,
    )
  }
}

/** Tries again while the group has no leader. */
async function createTopic(client: AdminClient): Promise<void> {
  const until = performance.now() + TOPIC_MS_MAX
  for (;;) {
    try {
      await client.call('CreateTopic', { name: DEV_TOPIC })
      return
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      if (error.code === 'TOPIC_EXISTS') return
      if (performance.now() > until) throw error
      await new Promise((resolve) => setTimeout(resolve, 200))
    }
  }
}

function roleText(name: string, pid: number, message: Extract<ChildMessage, { type: 'role' }>): string {
  const { role, term, leaderId } = message
  if (role === 'leader') return `${name} leads in term ${term}    (${killLine(pid, WINDOWS)} kills it)`
  if (role === 'follower' && leaderId !== 0) return `${name} follows member ${leaderId} in term ${term}`
  return `${name} is ${role} in term ${term}`
}

/** The shape when no flag says otherwise. */
export const DEV_SHAPE: DevShape = {
  nodes: 3,
  port: CONFIG_DEFAULTS.clientPort,
  namesrvPort: CONFIG_DEFAULTS.namesrvPort,
  peerPort: CONFIG_DEFAULTS.peerPort,
}
