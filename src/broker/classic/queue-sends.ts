/**
 * Proposes classic sends, and gives those that start together for one queue one command, because a command costs every member
 * more than a small message does. No send waits for a later turn of the event loop.
 *
 * Rule: the sends to one queue enter the log in the order of their calls.
 *
 * These sends cannot be merged at the entry member as gRPC sends are, because each has its own header fields and
 * request key.
 */
import { assert } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { QUEUES_PER_TOPIC_MAX } from '../../base/limits.ts'
import { expectReply } from '../catalog/name-resolver.ts'
import type { SendRequest } from '../leader-port.ts'
import type { Reply, TopicId } from '../machine/commands.ts'
import { keysOf } from '../machine/dedupe/send-command.ts'
import { encodeSendToQueue, MESSAGE_TYPE_DELAY, MESSAGE_TYPE_TRANSACTION } from '../machine/index.ts'
import type { ClassicContext } from './classic-context.ts'

const RUN_MESSAGES_MAX = 128
const RUN_BYTES_MAX = 256 * 1024

type Sent = Extract<Reply, { type: 'sent' }>

interface Send {
  readonly request: SendRequest
  readonly resolve: (sent: Sent) => void
  readonly reject: (error: unknown) => void
}

/** The sends of one command. */
interface Run {
  readonly topicId: TopicId
  readonly queueId: number
  readonly sends: Send[]
  readonly messages: Uint8Array[]
  count: number
  bytes: number
}

export class QueueSends {
  readonly #context: Pick<ClassicContext, 'view' | 'log'>
  /** By topic id and queue id. Rule: a flush is due while there is a run. */
  #open = new Map<number, Run>()

  constructor(context: Pick<ClassicContext, 'view' | 'log'>) {
    this.#context = context
  }

  /** The request has passed the leader's checks. The result has a position only if the request had its own command. */
  add(topicId: TopicId, queueId: number, request: SendRequest): Promise<Sent> {
    assert(queueId >= 0 && queueId < QUEUES_PER_TOPIC_MAX, 'a send names a queue of its topic')
    // A delayed message needs the position of its command, and `apply` limits half messages for a whole command.
    const { messageTypes } = request
    const isAlone = messageTypes.has(MESSAGE_TYPE_DELAY) || messageTypes.has(MESSAGE_TYPE_TRANSACTION)
    if (this.#open.size === 0) void Promise.resolve().then(this.flush)
    return new Promise((resolve, reject) => {
      const send = { request, resolve, reject }
      const key = topicId * QUEUES_PER_TOPIC_MAX + queueId
      const open = this.#open.get(key)
      if (open !== undefined && !isAlone && fits(open, request)) return extend(open, send)
      if (open !== undefined) void this.#propose(open)
      this.#open.set(key, runOf(topicId, queueId, send))
      if (isAlone) this.flush()
    })
  }

  /** Proposes the sends that were added so far. */
  readonly flush = (): void => {
    const runs = this.#open
    this.#open = new Map()
    for (const run of runs.values()) void this.#propose(run)
  }

  async #propose(run: Run): Promise<void> {
    const { topicId, queueId, sends } = run
    try {
      const command = encodeSendToQueue(topicId, queueId, run)
      const sent = expectReply((await this.#context.log.propose(command)).reply, 'sent')
      assert(sent.messages.length === run.count, 'a command has a result for each message')
      let start = 0
      for (const { request, resolve } of sends) {
        const end = start + request.count
        resolve(sends.length === 1 ? sent : { type: 'sent', messages: sent.messages.slice(start, end) })
        start = end
      }
    } catch (error) {
      const isSharedRefusal = sends.length > 1 && error instanceof BrokerError && error.outcome === 'none'
      for (const send of sends) {
        const alone = runOf(topicId, queueId, send)
        // A repeat must get the result of its original, which is applied by now, although new messages are refused.
        if (isSharedRefusal && this.#mayBeStored(alone)) void this.#propose(alone)
        else send.reject(error)
      }
    }
  }

  #mayBeStored(run: Run): boolean {
    const keys = keysOf(encodeSendToQueue(run.topicId, run.queueId, run))
    return keys?.every((key) => this.#context.view.mayBeStored(key)) === true
  }
}

function runOf(topicId: TopicId, queueId: number, send: Send): Run {
  const { messages, count, bytes } = send.request
  return { topicId, queueId, sends: [send], messages: messages.slice(), count, bytes }
}

function fits(run: Run, { count, bytes }: SendRequest): boolean {
  return run.count + count <= RUN_MESSAGES_MAX && run.bytes + bytes <= RUN_BYTES_MAX
}

function extend(run: Run, send: Send): void {
  const { messages, count, bytes } = send.request
  run.sends.push(send)
  for (const chunk of messages) run.messages.push(chunk)
  run.count += count
  run.bytes += bytes
}
