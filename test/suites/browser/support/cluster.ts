/** A cluster of real members on free loopback ports, each with a metrics listener and therefore a console. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { vi } from 'vitest'
import { stringify } from 'yaml'
import type { Group } from '../../../../harness/group.ts'
import { JoinedGroups } from '../../../../harness/joined-groups.ts'
import type { Member } from '../../../../harness/member.ts'
import { freePort } from '../../../../harness/ports.ts'
import { type Client, type ClientOptions, connect } from '../../../../src/client/index.ts'
import type { Credentials } from '../../../../src/rpc/client-security.ts'
import type { Answer } from '../../integration/calls/caller.ts'
import { SignedCaller } from '../../integration/signed-caller.ts'

/** The super user of a cluster that was started with `auth`. */
export const ADMIN: Credentials = { accessKey: 'admin', secretKey: 'secret-of-admin' }

/** Options of `vi.waitFor` and `expect.poll` that suit a loaded machine. */
export const WAIT = { timeout: 45_000, interval: 100 }

export interface ClusterOptions {
  /** Added to the `remoting` section of each member. */
  readonly remoting?: object
  /** Members in each broker group, or one number for each group. Default: 1. */
  readonly members?: number | readonly number[]
  /** Joined broker groups, named `broker-a`, `broker-b` and so on. Default: 1. */
  readonly groups?: number
  /** Enforces authentication, with `ADMIN` as the first user. */
  readonly auth?: boolean
  /** Gives each member an `mqttEndpoint`. */
  readonly mqtt?: boolean
  /** Gives each member an `amqpEndpoint`. */
  readonly amqp?: boolean
  /** More configuration keys for every member. */
  readonly config?: Readonly<Record<string, unknown>>
}

export class TestCluster {
  readonly joined: JoinedGroups
  readonly #user: Credentials | undefined
  readonly #metricsPorts: readonly (readonly number[])[]
  readonly #folder: string
  readonly #clients: Client[] = []

  private constructor(joined: JoinedGroups, ports: number[][], folder: string, user?: Credentials) {
    this.joined = joined
    this.#metricsPorts = ports
    this.#folder = folder
    this.#user = user
  }

  /** Resolves when every group is healthy. The client ports also serve classic clients. */
  static async start(options: ClusterOptions = {}): Promise<TestCluster> {
    const { members = 1, groups = 1 } = options
    const counts = Array.from({ length: groups }, (_, n) =>
      typeof members === 'number' ? members : (members[n] ?? 1),
    )
    const folder = mkdtempSync(join(tmpdir(), 'dledger-console-'))
    const user = options.auth ? ADMIN : undefined
    const firstUserFile = join(folder, 'admin.yaml')
    if (user) writeFileSync(firstUserFile, stringify(user), { mode: 0o600 })
    const metricsPorts = await freePorts(counts)
    const clientPorts = await freePorts(counts)
    const address = (ports: number[][], index: number, id: number): string =>
      `127.0.0.1:${ports[index]?.[id - 1]}`
    const joined = await JoinedGroups.start({
      groups,
      group: (index) => ({
        count: counts[index] ?? 1,
        user,
        mqtt: options.mqtt,
        amqp: options.amqp,
        clientAddress: (id) => address(clientPorts, index, id),
        memberConfig: (id) => ({
          listen: { metrics: address(metricsPorts, index, id) },
          remoting: { listen: address(clientPorts, index, id), vip: false, drainMs: 0, ...options.remoting },
          ...(user && { auth: { mode: 'enforce', firstUserFile } }),
          ...options.config,
        }),
      }),
    })
    return new TestCluster(joined, metricsPorts, folder, user)
  }

  /** The first broker group. */
  get group(): Group {
    return this.joined.group(0)
  }

  /** The console of a member, with a trailing slash. Default: the first live member of the first group. */
  url(member: Member = this.#liveMember()): string {
    const index = this.joined.groups.findIndex((group) => group.members.includes(member))
    return `http://127.0.0.1:${this.#metricsPorts[index]?.[member.id - 1]}/`
  }

  /** Calls a method such as `dledger.v1.Admin/CreateTopic` as the super user. Rejects unless it succeeds. */
  async call(method: string, request: object, member: Member = this.#liveMember()): Promise<Answer> {
    const caller = new SignedCaller(member.endpoint)
    try {
      const { result, message, responses } = await caller.call(`/${method}`, request, this.#user)
      if (result !== 'ok') throw new Error(`${method}: ${result}: ${message}`)
      return responses[0] ?? {}
    } finally {
      caller.close()
    }
  }

  /** Runs `dledger-cli` as the super user. Returns its output, and rejects unless it exits with 0. */
  cli(...args: readonly string[]): Promise<string> {
    return this.joined.cli(0, ...args)
  }

  /** A client of the first group that calls as the super user. It is closed with the cluster. */
  async client(options: Partial<ClientOptions> = {}): Promise<Client> {
    const client = await connect({
      endpoints: this.group.endpoints,
      timeoutMs: WAIT.timeout,
      onError: () => {},
      ...(this.#user && { credentials: this.#user }),
      ...options,
    })
    this.#clients.push(client)
    return client
  }

  /** Creates a user with actions by resource, such as `{ '*': ['Get', 'List'] }`, and waits until all members know it. */
  async createUser(name: string, grants: Readonly<Record<string, readonly string[]>>): Promise<Credentials> {
    const secretKey = `secret-of-${name}`
    await vi.waitFor(() => this.call('dledger.v1.Access/GetUser', { name: ADMIN.accessKey }), WAIT)
    await this.call('dledger.v1.Access/CreateUser', { name, secretKey })
    const entries = Object.entries(grants).map(([resource, actions]) => ({ resource, actions }))
    if (entries.length > 0) await this.call('dledger.v1.Access/SetPolicy', { user: name, entries })
    await Promise.all(this.joined.groups.map((group) => group.healthy()))
    return { accessKey: name, secretKey }
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()))
    await this.joined.close()
    rmSync(this.#folder, { recursive: true, force: true })
  }

  #liveMember(): Member {
    return this.group.members.find((member) => member.alive) ?? this.group.member(1)
  }
}

async function freePorts(counts: readonly number[]): Promise<number[][]> {
  const ports: number[][] = []
  for (const count of counts) ports.push(await Promise.all(Array.from({ length: count }, freePort)))
  return ports
}
