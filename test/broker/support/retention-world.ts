/** A broker with small segments, topic `t` of one queue and consumer group `g`, for tests of what retention keeps. */
import { expect } from 'vitest'
import { queueOffset } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import type { ReceivedMessage, ReceiveRequest, SendRequest } from '../../../src/broker/leader-port.ts'
import type { Command } from '../../../src/broker/machine/commands.ts'
import { encodeCommand, parseTransactionId } from '../../../src/broker/machine/index.ts'
import type { MachineView } from '../../../src/broker/machine/machine-view.ts'
import {
  bodyText,
  delayed,
  groupRequest,
  half,
  requestKey,
  SimBroker,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'

export const SEGMENT_BYTES = 1 << 17
/** The queue of `t`, and the id of `g`. */
export const QUEUE = 1
export const GROUP = 1
const DELAY_MS = 20_000

/** How a classic producer's message comes to enter its queue long after it was stored. */
export type LateKind = 'delayed' | 'transactional'

export interface RetentionWorldOptions extends SimBrokerOptions {
  readonly topicType?: number
  readonly fifo?: boolean
  readonly attemptsMax?: number
}

export class RetentionWorld {
  sim: SimBroker
  #filled = 0

  private constructor(sim: SimBroker) {
    this.sim = sim
  }

  static async start(options: RetentionWorldOptions = {}): Promise<RetentionWorld> {
    const { topicType = 1, fifo = false, attemptsMax = 9 } = options
    const world = new RetentionWorld(await SimBroker.start({ segmentBytes: SEGMENT_BYTES, ...options }))
    await world.propose({ type: 'createTopic', name: 't', messageType: topicType, queueCount: 1 })
    await world.propose({ type: 'createTopic', name: 'fill', messageType: 1, queueCount: 1 })
    await world.sim.finish(
      world.sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, attemptsMax), fifo }),
    )
    return world
  }

  get machine(): SimBroker['broker']['machine'] {
    return this.sim.broker.machine
  }

  /** Loses power and starts again with other options. */
  async restart(options: SimBrokerOptions = {}): Promise<void> {
    expect(this.machine.faults()).toEqual([])
    await this.sim.run(2_000, 500)
    this.sim.kv.settle()
    this.sim.crash(new Prng(1))
    this.sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, ...options, after: this.sim })
  }

  async propose(...commands: Command[]): Promise<void> {
    const { log } = this.sim.broker
    await this.sim.finish(Promise.all(commands.map((command) => log.propose(encodeCommand(command)))))
  }

  /** Sends as a classic producer, to which a topic's type means nothing. Returns the ids of transactions. */
  async send(requests: readonly SendRequest[]): Promise<string[]> {
    const { classic } = this.sim.broker
    const sent = await this.sim.finish(
      Promise.all(requests.map((one) => classic.send({ ...one, queueId: 0 }))),
    )
    return sent.flat().flatMap(({ transactionId }) => transactionId ?? [])
  }

  /** Stores messages now, and returns the step that lets them enter the queue. */
  async sendLate(kind: LateKind, bodies: readonly string[]): Promise<() => Promise<void>> {
    const dueMs = this.sim.broker.now() + DELAY_MS
    const ids = await this.send(
      bodies.map((body) => (kind === 'delayed' ? delayed('t', body, dueMs) : half('t', body))),
    )
    return async () => {
      await this.sim.run(DELAY_MS + 1_000, 1_000)
      const { operations } = this.sim.broker
      const commits = ids
        .flatMap((text) => parseTransactionId(text) ?? [])
        .map((id) => operations.endTransaction({ topic: 't', id, resolution: 'commit' }))
      await this.sim.finish(Promise.all(commits))
    }
  }

  /** Writes to another topic until the log ends in its segment of this number. */
  async fillTo(segment: number): Promise<void> {
    while (this.sim.broker.log.retained.span.end < segment * SEGMENT_BYTES + 5_000) {
      await this.sim.send(
        'fill',
        Array.from({ length: 50 }, () => String(++this.#filled).padEnd(100, '.')),
      )
    }
  }

  /** Lets retention run once. */
  retain(): Promise<void> {
    return this.sim.run(12_000, 250)
  }

  async ack(messages: readonly ReceivedMessage[]): Promise<void> {
    const receipts = messages.map(({ receipt }) => receipt)
    await this.sim.finish(
      this.sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }),
    )
  }

  /** Receives and acknowledges until nothing comes. */
  async consume(request: Partial<ReceiveRequest> = {}): Promise<string[]> {
    const bodies: string[] = []
    for (;;) {
      const messages = await this.sim.finish(
        this.sim.receive({ pollUntilMono: this.sim.clock.mono() + 500, ...request }),
      )
      if (messages.length === 0) return bodies
      bodies.push(...messages.map(bodyText))
      await this.ack(messages)
    }
  }

  /** The offsets that a pull from the start of the queue returns. */
  async pull(protocol: 'grpc' | 'classic'): Promise<number[]> {
    const { classic, queueReads } = this.sim.broker
    const place = { group: 'tool', isDetached: true, topic: 't', queueId: 0, offset: 0 }
    const limits = {
      filter: ALL_MESSAGES,
      messagesMax: 32,
      pollUntilMono: 0,
      signal: new AbortController().signal,
    }
    const { messages } = await this.sim.finish(
      (protocol === 'grpc' ? queueReads : classic).pull({ ...place, ...limits }),
    )
    return messages.map(({ offset }) => offset)
  }
}

/** The queued messages that were moved. Exact if they are adjacent within each page. */
export function movedMessages(view: MachineView): number {
  let count = 0
  for (const { queue, minOffset, nextOffset } of view.queues()) {
    for (let at: number = minOffset; at < nextOffset; at++)
      if (view.isAmongMoved(queue, queueOffset(at))) count++
  }
  return count
}

export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`)
}
