/**
 * Lists and queries clients on whichever member they are connected to. The leader looks every
 * minute whether the members of a group subscribe to the same, and says so when they do not.
 */
import { rethrowInvariant } from '../base/assert.ts'
import { type NodeId, queueOffset } from '../base/brand.ts'
import { BrokerError, messageOf } from '../base/errors.ts'
import type { Clock, Logger } from '../base/ports.ts'
import { clientHash } from '../broker/consume/client-liveness.ts'
import type { LiteTaken, MachineView } from '../broker/machine/view.ts'
import type {
  ClientList,
  ConnectedClient,
  ListClientsRequest,
  VerifyMessageRequest,
  VerifyMessageResponse,
} from '../rpc/generated/clients-types.ts'
import {
  distinctClients,
  isListed,
  subscriptionWarnings,
  withLiteTopics,
  deletionWarnings,
} from './client-list.ts'
import type { AdminCall, InternalCalls } from '../routing/internal-calls.ts'
import type { Broker } from '../broker/broker.ts'
import { queueOf } from '../broker/catalog/topic-queues.ts'

/** How these calls are named on their way to other members. */
const PREFIX = 'clients/'
/** Another member gets this long: a little more than a client. */
const ASK_MS_MAX = 7_000
const LIST_MS_MAX = 2_000
const LOOK_EVERY_MS = 60_000

/** A client that lost a lite topic, on its way: its hash as hexadecimal digits. */
interface TakenHere {
  readonly client: string
  readonly liteTopic: string
}

/** All clients. */
export const EVERYBODY: ListClientsRequest = { group: '', topic: '', liteTopic: '', brokerGroups: [] }

/** A message that a client is to try, on its way: bytes as base64. */
interface ShownHere extends Pick<VerifyMessageRequest, 'clientId' | 'queueId' | 'offset'> {
  readonly stored: string
  /** Absent from a member that knows no classic clients. */
  readonly topic?: string
}

/** A stored message and its place. */
interface MessageToVerify {
  readonly stored: Uint8Array
  readonly topic?: string | undefined
  readonly queueId: number
  readonly offset: number
}

/** The clients that are connected to this member. A front end implements it. */
export interface LocalClients {
  list(): readonly ConnectedClient[]
  ids(): readonly string[]
  /** The thread dump of a client. Throws CLIENT_NOT_FOUND when it is not connected here, and TIMEOUT. */
  stack(clientId: string): Promise<string>
  /** Asks a client to consume a stored message as a test. Throws as `stack`. */
  verify(clientId: string, message: MessageToVerify): Promise<VerifyMessageResponse>
  /** Asks a client to reconnect. Throws CLIENT_NOT_FOUND when it is not connected here. */
  reconnect(clientId: string): void
  /** Notifies a client that it no longer subscribes to a lite topic. */
  unsubscribeLite?(clientId: string, liteTopic: string): void
}

export interface ClientAdminOptions {
  readonly ownId: NodeId
  readonly members: () => readonly NodeId[]
  readonly broker: Broker
  /** One for each front end that has clients. */
  readonly local: () => readonly LocalClients[]
  readonly calls: Pick<InternalCalls, 'adminCall'>
  readonly clock: Clock
  readonly logger: Logger
}

export class ClientAdmin {
  readonly #options: ClientAdminOptions
  #warnings: readonly string[] = []
  #cancelTimer: () => void = () => undefined
  #stopped = false

  constructor(options: ClientAdminOptions) {
    this.#options = options
  }

  /** What is odd about the clients, as the leader saw it last; nothing on other members. */
  get warnings(): readonly string[] {
    return this.#options.broker.log.leading ? this.#warnings : []
  }

  /** Begins to look at subscriptions, every minute. */
  start(): void {
    if (this.#stopped) return
    this.#cancelTimer = this.#options.clock.timer(LOOK_EVERY_MS, () => {
      void this.#look().finally(() => this.start())
    })
  }

  stop(): void {
    this.#stopped = true
    this.#cancelTimer()
  }

  /** Does `run` know the call? */
  knows({ method }: AdminCall): boolean {
    return method.startsWith(PREFIX)
  }

  /** The clients of all protocols that are connected to this member. */
  connectedHere(): ConnectedClient[] {
    return this.#options.local().flatMap((source) => source.list())
  }

  /** Runs a call for the clients of this member. Throws CLIENT_NOT_FOUND when it is with another one. */
  async run({ method, request }: AdminCall): Promise<unknown> {
    const { broker } = this.#options
    const { clientId } = request as { readonly clientId: string }
    switch (method) {
      case `${PREFIX}list`:
        return this.connectedHere()
      case `${PREFIX}receivers`: {
        const known = broker.machine.group((request as { readonly group: string }).group)
        if (known === undefined) return []
        const classic = broker.classic.consumers(known.name)?.members ?? []
        return [...broker.receivers.clientsOf(known.id), ...classic.map((member) => member.clientId)]
      }
      case `${PREFIX}stack`:
        return { text: await this.#sourceOf(clientId).stack(clientId) }
      case `${PREFIX}verify`: {
        const { stored, topic, queueId, offset } = request as ShownHere
        const message = { stored: Buffer.from(stored, 'base64'), topic, queueId, offset }
        return this.#sourceOf(clientId).verify(clientId, message)
      }
      case `${PREFIX}liteTaken`:
        return this.#tellTaken((request as { readonly taken: readonly TakenHere[] }).taken)
      case `${PREFIX}reconnect`:
        this.#sourceOf(clientId).reconnect(clientId)
        return {}
      default:
        throw new BrokerError('NOT_IMPLEMENTED', `there is no call ${method}`)
    }
  }

  #sourceOf(clientId: string): LocalClients {
    const source = this.#options.local().find((one) => one.ids().includes(clientId))
    if (source !== undefined) return source
    throw new BrokerError('CLIENT_NOT_FOUND', `client ${clientId} is not connected to this member`)
  }

  /** The clients of all members that can be reached. */
  async list(request: ListClientsRequest): Promise<ClientList> {
    const { members, broker } = this.#options
    const call = { method: `${PREFIX}list`, request: {} }
    const reported: ConnectedClient[] = []
    const unreachable: number[] = []
    await Promise.all(
      members().map(async (member) => {
        try {
          reported.push(...((await this.#runAt(member, call, LIST_MS_MAX)) as readonly ConnectedClient[]))
        } catch (error) {
          if (!(error instanceof BrokerError)) throw error
          unreachable.push(member)
        }
      }),
    )
    const clients = distinctClients(reported)
    const listed = clients
      .filter((client) => isListed(client, request))
      .flatMap((client) => {
        const names = client.group === '' ? [] : liteTopicsOf(broker.machine, client.group, client.clientId)
        const isAsked = request.liteTopic === '' || names.includes(request.liteTopic)
        return isAsked ? [withLiteTopics(client, names)] : []
      })
    listed.sort((one, other) => (one.clientId < other.clientId ? -1 : 1))
    const warned = clients.filter(({ group }) => request.group === '' || group === request.group)
    const warnings = subscriptionWarnings(warned)
    return { clients: listed, warnings, unreachable: unreachable.sort((a, b) => a - b) }
  }

  /** Deletes a consumer group with `remove`, then logs and returns the warnings if the group was in use. */
  async deleteGroup(
    group: string,
    autoCreate: boolean,
    remove: () => Promise<unknown>,
  ): Promise<readonly string[]> {
    const [{ clients, unreachable }, receivers] = await Promise.all([
      this.list({ ...EVERYBODY, group }),
      this.#receivers(group),
    ])
    await remove()
    const clientIds = [...clients.map(({ clientId }) => clientId), ...receivers]
    const warnings = deletionWarnings(group, { clientIds, unreachable }, autoCreate)
    for (const warning of warnings) {
      this.#options.logger.warn({ consumerGroup: group, warning }, 'consumer group deleted while in use')
    }
    return warnings
  }

  /** Consumers without a telemetry stream show only by their receives, on the leader. An older one does not say. */
  async #receivers(group: string): Promise<readonly string[]> {
    const call = { method: `${PREFIX}receivers`, request: { group } }
    const answers = await Promise.allSettled(
      this.#options.members().map((member) => this.#runAt(member, call, LIST_MS_MAX)),
    )
    return answers.flatMap((answer) => (answer.status === 'fulfilled' ? (answer.value as string[]) : []))
  }

  /** Tells clients, wherever their streams are, that they read lite topics no more. Who is not told asks in vain. */
  liteTaken(taken: readonly LiteTaken[]): void {
    const { members, logger } = this.#options
    const request = {
      taken: taken.map(({ client, liteTopic }) => ({
        client: Buffer.from(client).toString('hex'),
        liteTopic,
      })),
    }
    for (const member of members()) {
      this.#runAt(member, { method: `${PREFIX}liteTaken`, request }, LIST_MS_MAX).catch((error: unknown) => {
        rethrowInvariant(error)
        logger.debug({ member, error: messageOf(error) }, 'could not notify clients of a lite topic takeover')
      })
    }
  }

  #tellTaken(taken: readonly TakenHere[]): object {
    for (const local of this.#options.local()) {
      if (local.unsubscribeLite === undefined) continue
      for (const clientId of local.ids()) {
        const client = Buffer.from(clientHash(clientId)).toString('hex')
        for (const one of taken) {
          if (one.client === client) local.unsubscribeLite(clientId, one.liteTopic)
        }
      }
    }
    return {}
  }

  /** Where a client's threads are. Throws CLIENT_NOT_FOUND and TIMEOUT. */
  async stack(clientId: string): Promise<{ readonly text: string }> {
    return (await this.#ask({ method: `${PREFIX}stack`, request: { clientId } })) as { readonly text: string }
  }

  /** Asks a client to reconnect. Throws CLIENT_NOT_FOUND. */
  async reconnect(clientId: string): Promise<void> {
    await this.#ask({ method: `${PREFIX}reconnect`, request: { clientId } })
  }

  /** Has a client try a message. Throws as `stack`, and ILLEGAL_OFFSET. */
  async verify(request: VerifyMessageRequest): Promise<VerifyMessageResponse> {
    const { clientId, topic, queueId, offset } = request
    const stored = request.stored ?? (await messageAt(this.#options.broker, topic, queueId, offset))
    if (stored === undefined) {
      throw new BrokerError('ILLEGAL_OFFSET', `topic "${topic}" has no message ${offset} in queue ${queueId}`)
    }
    if (request.readOnly === true) return { code: 0, message: '', stored }
    const shown: ShownHere = {
      clientId,
      topic,
      queueId,
      offset,
      stored: Buffer.from(stored).toString('base64'),
    }
    return (await this.#ask({ method: `${PREFIX}verify`, request: shown })) as VerifyMessageResponse
  }

  /** Asks the member that has the client. */
  async #ask(call: AdminCall): Promise<unknown> {
    const { ownId, members } = this.#options
    const { clientId } = call.request as { readonly clientId: string }
    for (const member of [ownId, ...members().filter((id) => id !== ownId)]) {
      try {
        return await this.#runAt(member, call, ASK_MS_MAX)
      } catch (error) {
        if (!(error instanceof BrokerError) || !isElsewhere(error, member === ownId)) throw error
      }
    }
    throw new BrokerError('CLIENT_NOT_FOUND', `no reachable member has a stream of client ${clientId}`)
  }

  #runAt(member: NodeId, call: AdminCall, timeoutMs: number): Promise<unknown> {
    const { ownId, calls } = this.#options
    return member === ownId ? this.run(call) : calls.adminCall(member, call, timeoutMs)
  }

  async #look(): Promise<void> {
    const { broker, logger } = this.#options
    if (!broker.log.leading) return
    const { warnings } = await this.list(EVERYBODY)
    for (const warning of warnings) {
      if (!this.#warnings.includes(warning)) logger.warn({ warning }, 'subscriptions of a group differ')
    }
    this.#warnings = warnings
  }
}

/** The client may be with another member. A member that was asked may have been lost on the way. */
function isElsewhere({ code }: BrokerError, isOwn: boolean): boolean {
  return code === 'CLIENT_NOT_FOUND' || (!isOwn && (code === 'CLOSED' || code === 'NO_LEADER'))
}

function liteTopicsOf(view: MachineView, group: string, clientId: string): string[] {
  const known = view.group(group)
  const subscription = known && view.liteSubscription(known.id, clientHash(clientId))
  return [...(subscription?.queues ?? [])].map((queue) => view.liteTopicOf(queue)?.name ?? '')
}

/** The stored message as this member has it; `undefined` when there is none. */
async function messageAt(
  { machine, reader }: Broker,
  topic: string,
  queueId: number,
  offset: number,
): Promise<Uint8Array | undefined> {
  const known = machine.topic(topic)
  const number = known && queueOf(machine, known, queueId)
  const queue = number === undefined ? undefined : machine.queue(number)
  if (queue === undefined || offset < queue.minOffset || offset >= queue.nextOffset) return undefined
  return reader.read(queue.queue, queueOffset(offset))
}
