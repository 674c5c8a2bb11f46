/**
 * Restarts the pulls that were waiting at a lost member, where broker id 0 outlives that member.
 *
 * The Go client does not fail the requests of a closed connection, and Java clients before 5.1.3 do so only after a reset,
 * which a load balancer does not pass on. Their pulls would run into the timeout of 30 s. Consumers also have a
 * connection to every other member, over which they are told to rebalance. That makes them connect to id 0 again and ask
 * for the group's members. The first answers on the new connection leave the client out, so it drops its queues, and the
 * next rebalance gives them back with new pulls.
 */
import { onGroup } from '../../../auth/permission.ts'
import type { Command, Connection, EntryCall, Handler, Reply } from '../api.ts'
import { encodeFastjson } from '../codec/fastjson.ts'
import { textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import type { ConsumerContext } from './context.ts'
import { repeat, type Repeater } from '../../../base/tasks/repeat.ts'

/**
 * A rebalance fails until id 0 leads to a live member, so the notification is repeated. The first one waits too, so that
 * its rebalance does not use a connection that the previous holder of a floating address is about to reset.
 */
const NOTIFY_EVERY_MS = 250
const NOTIFICATIONS = 12
/** A connection that first asks within this time of a loss may replace a lost one. */
export const REPLACEMENT_MS = 15_000
/**
 * A rebalance asks once for each topic without naming it, in any order, and each time at a random broker group. Answering
 * this many rounds reaches every topic, and almost certainly so with several broker groups.
 */
export const ROUNDS = 4
/** One notification follows all answers of this time. */
const GATHER_MS = 10
/** Java 5.1.3, in `MQVersion.Version`. */
const FAILS_ON_CLOSE_VERSION_FIRST = 439
/** Java keeps its queues after an empty list. */
const NOBODY = encodeFastjson({ consumerIdList: ['restart-pulls'] })

interface Restart {
  /** How many answers for each group have left the client out. */
  readonly answers: Map<string, number>
  readonly endMono: number
  isNotifying: boolean
}

export class LostPulls {
  readonly #context: ConsumerContext
  /** The connections that have asked for a group's members. `null`: it did not follow a loss. */
  readonly #restarts = new WeakMap<Connection, Restart | null>()
  #lostMono = Number.NEGATIVE_INFINITY
  #notified = 0
  readonly #notifications: Repeater

  constructor(context: ConsumerContext) {
    this.#context = context
    this.#notifications = repeat(context.clock, NOTIFY_EVERY_MS, () => this.#notify())
  }

  handlers(): Handler[] {
    if (this.#context.stableAddressKind === undefined) return []
    return [
      {
        code: RequestCode.GET_CONSUMER_LIST_BY_GROUP,
        at: 'entry',
        permissions: (command) => [onGroup(textField(command, 'consumerGroup'), 'Sub', 'Get')],
        handle: (call, command) => this.#list(call, command),
      },
    ]
  }

  /** Clients may have lost their connections to id 0. */
  suspect(): void {
    const { stableAddressKind, clients, clock } = this.#context
    if (stableAddressKind === undefined || clients.local.consumerConnections().length === 0) return
    this.#lostMono = clock.mono()
    this.#notified = 0
    this.#notifications.start()
  }

  stop(): void {
    this.#notifications.stop()
  }

  /** Every consumer is notified once, because an idle connection to a silent host notices nothing until it is used. */
  #notify(): void {
    const { clients } = this.#context
    for (const { connection, library, consumerGroup } of clients.local.consumerConnections()) {
      if (this.#notified === 0 || this.#keepsLostPulls(library)) rebalance(connection, consumerGroup)
    }
    this.#notified++
    if (this.#notified >= NOTIFICATIONS) this.#notifications.stop()
  }

  async #list(call: EntryCall, command: Command): Promise<Reply> {
    const { broker, clock } = this.#context
    const { connection } = call
    const reply = await call.toLeader(command)
    if (reply.code !== ResponseCode.SUCCESS || !this.#keepsLostPulls(command)) return reply
    const restart = this.#restartOf(connection)
    if (restart === null) return reply
    const group = textField(command, 'consumerGroup')
    const answers = restart.answers.get(group) ?? 0
    if (answers >= ROUNDS * (broker.classic.consumers(group)?.subscriptions.length ?? 0)) return reply
    restart.answers.set(group, answers + 1)
    if (!restart.isNotifying) {
      restart.isNotifying = true
      clock.timer(GATHER_MS, () => {
        restart.isNotifying = false
        rebalance(connection, group)
      })
    }
    return { code: ResponseCode.SUCCESS, body: NOBODY }
  }

  #restartOf(connection: Connection): Restart | null {
    const mono = this.#context.clock.mono()
    const known = this.#restarts.get(connection)
    const restart =
      known === undefined
        ? { answers: new Map(), endMono: this.#lostMono + REPLACEMENT_MS, isNotifying: false }
        : known
    const current = restart !== null && mono < restart.endMono ? restart : null
    this.#restarts.set(connection, current)
    return current
  }

  #keepsLostPulls({ language, version }: Pick<Command, 'language' | 'version'>): boolean {
    const isOldJava = language === 'JAVA' && version < FAILS_ON_CLOSE_VERSION_FIRST
    return language === 'GO' || (isOldJava && this.#context.stableAddressKind === 'external')
  }
}

function rebalance(connection: Connection, consumerGroup: string): void {
  connection.send({ code: RequestCode.NOTIFY_CONSUMER_IDS_CHANGED, fields: { consumerGroup } })
}
