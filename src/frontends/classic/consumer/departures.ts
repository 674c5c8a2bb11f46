/**
 * Removes consumers that left without unregistering, on the leader. A consumer normally has a connection to each member,
 * so it has left when one of them closes and no reachable member has another. One whose connections ended with their
 * member gets time to send its next heartbeat elsewhere.
 */
import type { Command, Handler, Reply } from '../api.ts'
import { textField } from '../codec/fields.ts'
import { ResponseCode } from '../codes.ts'
import { jsonOf, SessionCode, withJson } from '../session/internal.ts'
import type { ConsumerContext } from './context.ts'

/** How long a consumer without any connection stays in its group. Clients send a heartbeat every 30 s. */
export const UNCONNECTED_MS_MAX = 40_000
/** Every leader counts the time without a connection afresh, but knows the age of the last heartbeat. */
const UNCONNECTED_SILENT_MS_MAX = UNCONNECTED_MS_MAX + 30_000
const MEMBER_MS = 1_000

export class Departures {
  readonly #context: ConsumerContext
  /** Since when each consumer has had no connection, by `keyOf`. */
  #unconnectedSince = new Map<string, number>()
  /** One set for each survey in progress. A heartbeat during a survey is newer than the members' answers. */
  readonly #surveys = new Set<Set<string>>()

  constructor(context: ConsumerContext) {
    this.#context = context
  }

  handlers(): Handler[] {
    const { local } = this.#context.clients
    return [
      {
        code: SessionCode.LIST_CONSUMER_IDS,
        at: 'member',
        handle: (_, { fields: { group, clientId } }) => {
          if (group === undefined) return withJson(ResponseCode.SUCCESS, local.consumerIds())
          const isConnected = local.list({ consumerGroup: group, clientId }).length > 0
          return withJson(ResponseCode.SUCCESS, isConnected ? [[group, [clientId]]] : [])
        },
      },
      {
        code: SessionCode.DISCONNECTED,
        at: 'leader',
        permissions: 'internal',
        handle: (_, command) => this.#disconnected(command),
      },
    ]
  }

  heardFrom(group: string, clientId: string): void {
    const key = keyOf(group, clientId)
    this.#unconnectedSince.delete(key)
    for (const connected of this.#surveys) connected.add(key)
  }

  /** Removes the consumers that have had no connection for `UNCONNECTED_MS_MAX`. */
  async sweep(): Promise<void> {
    const { broker, clock } = this.#context
    const consumers = (broker.log.leading ? [...broker.machine.groups()] : []).flatMap(({ name }) =>
      (broker.classic.consumers(name)?.members ?? []).map(({ clientId }) => ({ group: name, clientId })),
    )
    if (consumers.length === 0) return this.#unconnectedSince.clear()
    await this.#survey({}, async (connected) => {
      const before = this.#unconnectedSince
      this.#unconnectedSince = new Map()
      const removals: Promise<void>[] = []
      for (const { group, clientId } of consumers) {
        const key = keyOf(group, clientId)
        if (connected.has(key)) continue
        const since = before.get(key) ?? clock.mono()
        this.#unconnectedSince.set(key, since)
        const isSilent = broker.classic.silentMs(group, clientId) >= UNCONNECTED_SILENT_MS_MAX
        if (isSilent || clock.mono() - since >= UNCONNECTED_MS_MAX)
          removals.push(broker.classic.unregister(group, clientId))
      }
      await Promise.all(removals)
    })
  }

  async #disconnected(command: Command): Promise<Reply> {
    const { classic } = this.#context.broker
    const [group, clientId] = [textField(command, 'group'), textField(command, 'clientId')]
    await this.#survey({ group, clientId }, async (connected) => {
      if (!connected.has(keyOf(group, clientId))) await classic.unregister(group, clientId)
    })
    return { code: ResponseCode.SUCCESS }
  }

  /** Asks the members for their consumers, and calls `decide` before another heartbeat can be handled. */
  async #survey(fields: Command['fields'], decide: (connected: Set<string>) => Promise<void>): Promise<void> {
    const connected = new Set<string>()
    this.#surveys.add(connected)
    try {
      const request = { code: SessionCode.LIST_CONSUMER_IDS, fields }
      for (const reply of (await this.#context.members.toMembers(request, MEMBER_MS)).values()) {
        if (reply.code !== ResponseCode.SUCCESS) continue
        for (const [group, ids] of jsonOf(reply) as [string, string[]][]) {
          for (const id of ids) connected.add(keyOf(group, id))
        }
      }
    } finally {
      this.#surveys.delete(connected)
    }
    await decide(connected)
  }
}

function keyOf(group: string, clientId: string): string {
  return `${group.length}:${group}${clientId}`
}
