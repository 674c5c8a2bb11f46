/**
 * The condition `policies`: an operator takes a user's access away and gives it back, while the user's MQTT, AMQP and gRPC
 * clients come and go. Meanwhile they can neither send nor receive, and afterwards they get their whole backlog.
 */
import { Device } from '../../../../jepsen-like/clients/mqtt-device.ts'
import { type ChangeRequest, commandOf } from '../../../../src/admin/access/access-changes.ts'
import { REVIEW_EVERY_MS } from '../../../../src/auth/open-calls.ts'
import { subscriptionGroupName } from '../../../../src/base/amqp/names.ts'
import { assert } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { expectReply } from '../../../../src/broker/catalog/name-resolver.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import { textMessage, verdictOf } from '../../../support/clients/amqp-client.ts'
import { DURABLE, withConnection } from '../clients/amqp-connection.ts'
import type { Cluster } from '../member/cluster.ts'
import { reloadAccess } from '../member/service-process.ts'
import { GrpcClient } from '../clients/grpc-client.ts'
import { keysIn } from '../clients/messages.ts'
import type { Condition } from './condition.ts'
import { produce } from './new-messages.ts'

/** The name of the topic, and of each client and subscription. */
const NAME = 'cars'
const credentials = { accessKey: 'fleet', secretKey: 'f'.repeat(40) }
const { accessKey: user } = credentials
const STAY_MS_MAX = 3000
const DELIVERY_LIMIT_MS = 60_000
const PROTOCOLS = ['mqtt', 'amqp', 'grpc'] as const
const GROUPS = {
  grpc: NAME,
  amqp: subscriptionGroupName({ name: NAME, isGlobal: false, isDurable: true }, NAME),
}

type Protocol = (typeof PROTOCOLS)[number]

const RESOURCE = `Topic:${NAME}`
const DELETE: ChangeRequest = {
  change: 'deletePolicy',
  requestId: '',
  user,
  resources: [RESOURCE],
  decision: '',
}
/** Each way to take access away, followed by the changes that give it back. */
const EDITS: readonly (readonly [ChangeRequest, ...ChangeRequest[]])[] = [
  [DELETE, setPolicy(RESOURCE, 'Allow')],
  [setPolicy(RESOURCE, 'Deny'), DELETE, setPolicy(RESOURCE, 'Allow')],
  [setEnabled(false), setEnabled(true)],
]

export class ChangingPolicies implements Condition {
  readonly #cluster: Cluster
  readonly #prng: Prng
  /** The keys that each client has received, from its subscription on. */
  readonly #received = new Map<Protocol, Set<string>>()
  readonly #owed: Record<Protocol, string[]> = { mqtt: [], amqp: [], grpc: [] }
  /** While access is revoked: all later keys were drawn after every member had had time to learn of it. */
  #revokedAfterKey: string | undefined
  #isRunning = false

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#prng = prng
  }

  start(): Promise<void> {
    return this.#cluster.operator.createTopic(NAME)
  }

  async episode(): Promise<void> {
    const cluster = this.#cluster
    const { secretKey } = credentials
    cluster.credentials.unshift({ accessKey: 'admin', secretKey })
    for (const [name, type] of [
      ['admin', 'Super'],
      [user, 'Normal'],
    ] as const)
      await this.#change({ change: 'createUser', requestId: '', name, type, secretKey, disabled: false })
    for (const resource of [RESOURCE, 'Group:*']) await this.#change(setPolicy(resource, 'Allow'))
    await cluster.operator.run('group create', ({ broker }) => broker.operations.contact(NAME, [NAME], NAME))
    this.#setMode('enforce')
    this.#isRunning = true
    for (const client of [() => this.#device(), () => this.#subscriber(), () => this.#consumer()])
      cluster.spawn(this.#run(client))
    await cluster.until(
      'a permitted client subscribes',
      DELIVERY_LIMIT_MS,
      () => this.#received.size === PROTOCOLS.length,
    )
    for (const [revocation, ...grants] of EDITS) await this.#edit(revocation, grants)
    await this.#produce()
    for (const protocol of PROTOCOLS) {
      const missing = (): string[] =>
        this.#owed[protocol].filter((key) => this.#received.get(protocol)?.has(key) !== true)
      const property = `the ${protocol} backlog of a revoked user is delivered or counted as lost`
      await cluster.until(property, DELIVERY_LIMIT_MS, () => missing().length <= this.#countedLost(protocol))
    }
    this.#isRunning = false
    this.#setMode('off')
  }

  /** The members of all broker groups must agree on the mode. */
  #setMode(mode: Cluster['authMode']): void {
    for (const host of this.#cluster.network.hosts) {
      host.cluster.authMode = mode
      if (host.member.service !== null) reloadAccess(host, host.member.service)
    }
  }

  async #edit(revocation: ChangeRequest, grants: readonly ChangeRequest[]): Promise<void> {
    const cluster = this.#cluster
    await this.#produce()
    await this.#change(revocation)
    await cluster.sleep(2 * REVIEW_EVERY_MS)
    this.#revokedAfterKey = cluster.accounts.newKey()
    await this.#produce()
    if (this.#prng.chance(0.3))
      await cluster.during('leadership transfer', async () => {
        await cluster.call(({ broker }) => broker.log.handOver(new AbortController().signal))
      })
    await cluster.sleep(STAY_MS_MAX)
    this.#revokedAfterKey = undefined
    for (const grant of grants) await this.#change(grant)
    await cluster.sleep(this.#prng.below(STAY_MS_MAX))
  }

  async #produce(): Promise<void> {
    const cluster = this.#cluster
    const keys = await produce(cluster, NAME)
    for (const owed of [this.#owed.grpc, this.#owed.amqp]) owed.push(...keys)
    const publisher = new Device(cluster.holders.mqtt, {
      clientId: 'dispatcher',
      version: 5,
      expirySeconds: 0,
      record: (fact) => fact.type === 'acknowledged' && this.#owed.mqtt.push(fact.key),
    })
    if (!(await publisher.connect())) return
    const publishes = ([1, 2] as const).map((qos) =>
      publisher.publish({ key: cluster.accounts.newKey(), name: `${NAME}/commands`, qos }),
    )
    await Promise.race([Promise.all(publishes), publisher.ended()])
    await publisher.leave('disconnect')
  }

  async #change(change: ChangeRequest): Promise<void> {
    const command = commandOf({ ...change, requestId: this.#cluster.accounts.newKey() })
    await this.#cluster.operator.run(change.change, async ({ broker }) =>
      expectReply((await broker.log.propose(encodeCommand(command))).reply, 'done'),
    )
  }

  async #run(client: () => Promise<void>): Promise<void> {
    while (this.#isRunning) {
      await client()
      await this.#cluster.sleep(this.#prng.below(1000, 1))
    }
  }

  /** The device subscribes only once, and forgets its open exchanges with each connection. */
  async #device(): Promise<void> {
    const [cluster, prng] = [this.#cluster, this.#prng]
    const device = new Device(cluster.holders.mqtt, {
      clientId: NAME,
      version: prng.pick([4, 5] as const),
      expirySeconds: 3600,
      login: { username: user, password: Buffer.from(credentials.secretKey) },
      record: (fact) => fact.type === 'acknowledged' && this.#checkPermitted('mqtt', fact.key),
    })
    device.onMessage = ({ key }) => this.#receive('mqtt', [key])
    device.place = prng.below(3)
    if (!(await device.connect())) return
    if (
      !this.#received.has('mqtt') &&
      (await device.subscribe(`${NAME}/commands`, prng.pick([1, 2] as const)))
    )
      this.#receive('mqtt', [])
    if (prng.chance(0.5))
      void device.publish({ key: cluster.accounts.newKey(), name: `${NAME}/state`, qos: 1 })
    await cluster.sleep(prng.below(STAY_MS_MAX))
    await device.leave(prng.pick(['disconnect', 'reset', 'silently'] as const))
  }

  #subscriber(): Promise<void> {
    const [cluster, prng] = [this.#cluster, this.#prng]
    const context = { cluster, network: cluster.holders.amqp, prng, credentials }
    return withConnection(context, { containerId: NAME }, async (session, connection) => {
      const [sender, key] = [await session.sender({}), cluster.accounts.newKey()]
      if (verdictOf(await sender.send(textMessage(`<${key}>`, { to: NAME }))) === 'accepted')
        this.#checkPermitted('amqp', key)
      const link = await session.receiver(
        { ...DURABLE, address: NAME, capabilities: ['topic'] },
        { name: NAME },
      )
      if (link.detached !== undefined) return
      this.#receive('amqp', [])
      link.flow(100)
      while (await connection.poll(prng.below(STAY_MS_MAX), () => link.messages.length > 0)) {
        for (const { id, bytes } of link.messages.splice(0)) {
          this.#receive('amqp', keysIn(bytes))
          session.settle(id)
        }
      }
    })
  }

  async #consumer(): Promise<void> {
    const cluster = this.#cluster
    const client = new GrpcClient(cluster, credentials)
    const [member, key] = [this.#prng.pick(cluster.members), cluster.accounts.newKey()]
    if (this.#prng.chance(0.3) && (await client.send(member, NAME, key))?.code === Code.OK)
      this.#checkPermitted('grpc', key)
    this.#receive(
      'grpc',
      (await client.consume(member, NAME)).filter((id) => /^m\d+$/.test(id)),
    )
  }

  #receive(protocol: Protocol, keys: readonly string[]): void {
    for (const key of keys) this.#checkPermitted(protocol, key)
    this.#received.set(protocol, new Set([...(this.#received.get(protocol) ?? []), ...keys]))
  }

  #checkPermitted(protocol: Protocol, key: string): void {
    assert(key <= (this.#revokedAfterKey ?? key), 'a revoked user neither sends nor receives', {
      protocol,
      key,
    })
  }

  #countedLost(protocol: Protocol): number {
    const machine = this.#cluster.leaders[0]?.service?.broker.machine
    if (protocol === 'mqtt') return machine?.mqtt.byClientId.get(NAME)?.fields.lost ?? 0
    const { undelivered = 0, unacknowledged = 0 } =
      machine?.losses().get(machine.group(GROUPS[protocol])?.id ?? -1) ?? {}
    return undelivered + unacknowledged
  }
}

function setPolicy(resource: string, decision: 'Allow' | 'Deny'): ChangeRequest {
  return {
    change: 'setPolicy',
    requestId: '',
    user,
    entries: [{ resource, actions: ['Pub', 'Sub'], sourceIps: [], decision }],
  }
}

function setEnabled(enabled: boolean): ChangeRequest {
  const unchanged = { type: '', retirePreviousSecret: false }
  return { change: 'updateUser', requestId: '', name: user, enabled, ...unchanged }
}
