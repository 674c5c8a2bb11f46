/** Administration of forwards. The leader starts and stops them, whichever member received the request. */
import type { LogIndex } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { presentCount } from '../../base/gaps.ts'
import { expectReply, requireTopic } from '../catalog/name-resolver.ts'
import type { Command } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { ForwardView } from '../machine/view.ts'
import type { ReplicatedLog } from '../replicated-log.ts'
import { isReadable, isWritable } from '../catalog/topic-rules.ts'

/** The source and target topic names. `start` is earliest (the default) or latest. */
export interface ForwardingRequest {
  readonly from: string
  readonly to: string
  readonly start: string
}

export interface ForwardSummary {
  readonly from: string
  readonly to: string
  readonly startedMs: number
  readonly forwarded: number
  readonly missed: number
  /** Messages that are still to be sent. */
  readonly waiting: number
  /** The closed topic that blocks the forward; empty if none does. */
  readonly closedTopic: string
}

export class ForwardAdmin {
  readonly #view: MachineView
  readonly #log: ReplicatedLog

  constructor(view: MachineView, log: ReplicatedLog) {
    this.#view = view
    this.#log = log
  }

  /** An existing forward keeps its position. Throws TOPIC_NOT_FOUND, ILLEGAL_OPERATION, LIMIT_REACHED. */
  async start({ from, to, start }: ForwardingRequest): Promise<LogIndex> {
    const isEarliest = start === '' || start === 'earliest'
    if (!isEarliest && start !== 'latest') {
      throw new BrokerError('BAD_REQUEST', `a forward starts at earliest or latest: ${start}`)
    }
    const ids = { from: requireTopic(this.#view, from).id, to: requireTopic(this.#view, to).id }
    return this.#change({ type: 'startForward', ...ids, start: isEarliest ? 'earliest' : 'latest' })
  }

  /** Succeeds if there is no such forward. Throws TOPIC_NOT_FOUND. */
  async stop({ from, to }: Pick<ForwardingRequest, 'from' | 'to'>): Promise<LogIndex> {
    return this.#change({
      type: 'stopForward',
      from: requireTopic(this.#view, from).id,
      to: requireTopic(this.#view, to).id,
    })
  }

  list(): readonly ForwardSummary[] {
    return [...this.#view.forwards()].flatMap((forward) => this.#summary(forward) ?? [])
  }

  #summary(forward: ForwardView): ForwardSummary | undefined {
    const from = this.#view.topicById(forward.from)
    const to = this.#view.topicById(forward.to)
    if (from === undefined || to === undefined) return undefined
    let waiting = 0
    for (const number of from.queues) waiting += presentCount(this.#view.queue(number), forward.place(number))
    const { startedAt, forwarded, missed } = forward
    const closedFrom = isReadable(from) ? '' : from.name
    const closedTopic = isWritable(to) ? closedFrom : to.name
    return { from: from.name, to: to.name, startedMs: startedAt, forwarded, missed, waiting, closedTopic }
  }

  async #change(command: Command): Promise<LogIndex> {
    const { index, reply } = await this.#log.propose(encodeCommand(command))
    expectReply(reply, 'done')
    return index
  }
}
