/**
 * Random AMQP clients and operator's steps on a few shared container ids and addresses, some of which are the explorer's
 * topics. The accounts, the audits, the watchdog and the limit on the wait for an answer check the results.
 */
import type { Outcome, Source } from '../../../../src/frontends/amqp/codec/performatives.ts'
import { isTemporaryAddress, queueGroupName, topicOfAddress } from '../../../../src/base/amqp/names.ts'
import { groupSettingsIn } from '../../../../src/base/attributes/group.ts'
import { proposeSteps } from '../../../../src/broker/amqp/amqp-maintenance.ts'
import {
  ACCEPTED,
  type ClientLink,
  type ClientSession,
  textMessage,
  within,
} from '../../../support/clients/amqp-client.ts'
import {
  type AmqpContext,
  DURABLE,
  FAILED,
  RELEASED,
  selecting,
  SOLE,
  withConnection,
} from './amqp-connection.ts'
import type { Service } from '../member/member.ts'
import { Recent } from '../member/scratch.ts'

const USERS = 2
const PAUSE_MS_MAX = 800
const CONTAINER_IDS = ['x', 'y', 'größe']
const SUBSCRIPTIONS = ['s', 't']
const ADDRESSES = ['t0', 't1', 'x.订单', 'x.订单', '%DLQ%JMS_QUEUE_t0', 'DLQ']
const ADDRESS_FORMS = ['x.#', 'topic://x.*', 'x.订单::q', 'queue://t0']
const OUTCOMES: readonly Outcome[] = [
  ACCEPTED,
  ACCEPTED,
  RELEASED,
  FAILED,
  { type: 'rejected', error: { condition: 'app:bad' } },
  { type: 'modified', undeliverableHere: true },
]
const SOURCES: readonly Source[] = [
  { capabilities: ['queue'] },
  { capabilities: ['queue'] },
  { capabilities: ['queue'], distributionMode: 'copy' },
  { capabilities: ['topic'] },
  { capabilities: ['topic'], ...DURABLE },
  { capabilities: ['topic', 'shared'] },
  { capabilities: ['topic', 'shared', 'global'], ...DURABLE },
]

/** The links and the open transaction of one connection. */
interface User {
  readonly session: ClientSession
  readonly sender: ClientLink
  readonly coordinator: ClientLink
  readonly links: ClientLink[]
  txnId: Uint8Array | undefined
}

export class AmqpExplorer {
  isExploring = true
  readonly #context: AmqpContext
  /** The addresses of temporaries, including deleted ones. */
  readonly #temporaries: Recent<string>
  #stepCount = 0

  constructor(context: AmqpContext) {
    this.#context = context
    this.#temporaries = new Recent(context.prng)
    this.#temporaries.add('$temporary/0/0')
  }

  start(): void {
    for (let user = 0; user < USERS; user++) this.#context.cluster.spawn(this.#run())
  }

  async #run(): Promise<void> {
    const { cluster, prng } = this.#context
    while (this.isExploring) {
      const open = { containerId: prng.pick(CONTAINER_IDS), ...(prng.chance(0.5) && SOLE) }
      await withConnection(this.#context, open, async (session) => {
        const [sender, coordinator] = [await session.sender({}), await session.coordinator()]
        const user: User = { session, sender, coordinator, links: [], txnId: undefined }
        while (this.isExploring && !session.client.isEnded && prng.chance(0.95)) {
          await this.#act(user)
          await cluster.sleep(prng.below(PAUSE_MS_MAX, 1))
        }
      })
    }
  }

  async #act(user: User): Promise<void> {
    const { prng } = this.#context
    const action = prng.pick([
      'attach',
      'attach',
      'send',
      'send',
      'settle',
      'settle',
      'detach',
      'transact',
      'temporary',
      'unsubscribe',
      'operate',
    ] as const)
    if (action === 'attach')
      await this.#attach(user, {
        ...prng.pick(SOURCES),
        address: prng.chance(0.2) ? prng.pick(ADDRESS_FORMS) : this.#address(),
      })
    if (action === 'send') await this.#send(user)
    if (action === 'settle') await this.#settle(user)
    if (action === 'detach') await this.#detach(user.links.splice(prng.below(user.links.length + 1), 1)[0])
    if (action === 'transact') await this.#transact(user)
    if (action === 'temporary') await this.#createTemporary(user)
    if (action === 'unsubscribe')
      await this.#detach(await user.session.receiver(undefined, this.#linkName(user)))
    if (action === 'operate') await this.#context.cluster.call((service) => this.#operate(service))
  }

  #address(): string {
    const { prng } = this.#context
    return prng.chance(0.2) ? this.#temporaries.pick() : prng.pick(ADDRESSES)
  }

  /** The suffix makes it unique within its session. */
  #linkName({ session }: User): { readonly name: string } {
    return { name: `${this.#context.prng.pick(SUBSCRIPTIONS)}|${session.client.writes}` }
  }

  async #attach(user: User, source: Source): Promise<void> {
    const { prng } = this.#context
    const filters = selecting(prng.pick([undefined, undefined, 'even', 'odd']))
    const link = await user.session.receiver({ ...source, filters }, this.#linkName(user))
    if (link.detached !== undefined) return
    link.flow(prng.pick([1, 5, 100]))
    user.links.push(link)
  }

  async #detach(link: ClientLink | undefined): Promise<void> {
    if (link !== undefined && link.detached === undefined) await link.detach(this.#context.prng.chance(0.5))
  }

  async #send({ sender, txnId }: User, to = this.#address()): Promise<void> {
    const { cluster, prng } = this.#context
    for (let count = prng.below(4, 1); count > 0; count--) {
      const key = cluster.accounts.newKey()
      const acknowledged = cluster.accounts.sending(key, 'the AMQP explorer')
      const message = textMessage(`<${key}>`, {
        to,
        groupId: prng.pick([undefined, undefined, 'a', 'b']),
        priority: prng.pick([undefined, undefined, 0, 9]),
        properties: { half: prng.pick(['even', 'odd']) },
        ...(prng.chance(0.2) && { expiresAtMs: Math.floor(cluster.clock.wall()) + 3_000 }),
      })
      const id = sender.transfer(message, { state: txnId && within(txnId) })
      const outcome = count === 1 ? await sender.session.outcomeOf(id) : undefined
      if (outcome?.type === 'accepted' && !isTemporaryAddress(to)) acknowledged()
    }
  }

  async #settle({ session, links, txnId }: User): Promise<void> {
    const { prng } = this.#context
    for (const link of links) {
      if (link.detached !== undefined || link.remote?.role !== 'sender') continue
      for (const { id, isSettled } of link.messages.splice(0)) {
        const outcome = prng.pick(OUTCOMES)
        if (!isSettled) session.settle(id, id, txnId === undefined ? outcome : within(txnId, outcome))
      }
      const { drains } = link
      const drain = prng.chance(0.3)
      link.flow(prng.pick([1, 5]), { drain })
      if (drain)
        await session.client.wait(
          'the drain is answered',
          () => link.drains > drains || link.credit <= 0 || link.detached !== undefined,
        )
    }
  }

  async #transact(user: User): Promise<void> {
    const { coordinator, txnId } = user
    if (txnId !== undefined) await coordinator.discharge(txnId, this.#context.prng.chance(0.3))
    user.txnId = txnId === undefined ? await coordinator.declare() : undefined
  }

  /** It lives as long as its sending link. */
  async #createTemporary(user: User): Promise<void> {
    const capabilities = [this.#context.prng.pick(['temporary-queue', 'temporary-topic'])]
    const link = await user.session.sender({ dynamic: true, capabilities })
    const target = link.remote?.target
    if (target?.type !== 'target' || target.address === undefined) return
    user.links.push(link)
    this.#temporaries.add(target.address)
    await this.#attach(user, { address: target.address, capabilities })
    await this.#send(user, target.address)
  }

  /** Takes an operator's steps in turn. Only a disconnection can concern the accounted clients. */
  async #operate({ broker, admin }: Service): Promise<unknown> {
    const { cluster, prng } = this.#context
    const { connections, subscriptions } = broker.machine.amqp
    const address = prng.pick(ADDRESSES)
    const topic = topicOfAddress(address)
    const group = queueGroupName(topic)
    const own = [...subscriptions.values()].filter(
      ({ fields }) => ADDRESSES.includes(fields.source.address) || fields.topicId === 0,
    )
    const steps = [
      () =>
        proposeSteps(broker.log, [{ type: 'disconnect', connection: prng.pick([0, ...connections.keys()]) }]),
      () => proposeSteps(broker.log, [{ type: 'deleteSubscription', subscription: own[0]?.id ?? 0 }]),
      () =>
        broker.offsetReset.reset({
          requestKey: cluster.newRequestKey(),
          group,
          topic,
          queueId: undefined,
          to: prng.pick(['earliest', 'latest']),
          value: 0,
        }),
      () => admin.updateGroup({ name: group, ...groupSettingsIn({ backoffDelaysMs: [200, 1_000] }) }),
      () => broker.retention.purge.run(topic),
      () => admin.deleteGroup(group),
      () => admin.deleteTopic(topic),
    ]
    return steps[this.#stepCount++ % steps.length]?.()
  }
}
