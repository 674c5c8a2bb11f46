/** A broker with topic `t` and consumer group `g`, whose consumers read with different filters. */
import { broken } from '../../../src/base/assert.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { ClassicMember, ClassicPullResult } from '../../../src/broker/classic/classic-operations.ts'
import { filterId, type MessageFilter } from '../../../src/broker/filter/message-filter.ts'
import { parseFilter } from '../../../src/broker/filter/parse-filter.ts'
import type { ReceivedMessage, ReceiveRequest } from '../../../src/broker/leader-port.ts'
import {
  groupRequest,
  LONG_TICKS,
  requestKey,
  SimBroker,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'

/** An expression with an equals sign is SQL. */
export function filterOf(expression: string): MessageFilter {
  return parseFilter(expression.includes('=') ? 'sql' : 'tag', expression)
}

export function bodiesOf(messages: readonly { readonly stored: Uint8Array }[]): string[] {
  return messages.map(({ stored }) => /<(.*)>$/.exec(Buffer.from(stored).toString('latin1'))?.[1] ?? '')
}

export function memberOf(clientId: string, consumeType = 'CONSUME_PASSIVELY'): ClassicMember {
  const settings = { language: 'JAVA', version: 1, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' }
  return { clientId, address: `${clientId}:1`, consumeType, isBroadcasting: false, ...settings }
}

export class FilterWorld {
  sim: SimBroker
  #sentCount = 0
  #version = 0

  private constructor(sim: SimBroker) {
    this.sim = sim
  }

  static async start({
    fifo = false,
    queueCount = 1,
    ...options
  }: SimBrokerOptions & { fifo?: boolean; queueCount?: number } = {}): Promise<FilterWorld> {
    const sim = await SimBroker.start({ ...LONG_TICKS, ...options })
    await sim.run(3_000, 250)
    await sim.finish(sim.admin.createTopic('t', 1, queueCount))
    await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 100), fifo }))
    return new FilterWorld(sim)
  }

  /** Starts a new term, whose leader knows only the log. */
  async changeLeader(options: SimBrokerOptions = {}): Promise<void> {
    this.sim.crash(new Prng(1))
    this.sim = await SimBroker.start({ ...LONG_TICKS, ...options, after: this.sim })
    await this.wait(3_000)
  }

  wait(ms: number): Promise<void> {
    return this.sim.run(ms, 250)
  }

  /** Sends one message for each tag. Returns the bodies: the tag and a running number. */
  async send(...tags: string[]): Promise<string[]> {
    const bodies: string[] = []
    for (const tag of tags) {
      const body = `${tag}${this.#sentCount++}`
      await this.sim.send('t', [`<${body}>`], tag)
      bodies.push(body)
    }
    return bodies
  }

  poll(
    clientId: string,
    expression: string,
    more: Partial<ReceiveRequest> = {},
  ): Promise<readonly ReceivedMessage[]> {
    return this.sim.receive({ clientId, filter: filterOf(expression), ...more })
  }

  /** Receives without acknowledging. */
  hold(
    clientId: string,
    expression: string,
    more: Partial<ReceiveRequest> = {},
  ): Promise<readonly ReceivedMessage[]> {
    return this.sim.finish(this.poll(clientId, expression, more))
  }

  /** Receives and acknowledges one batch. */
  async take(clientId: string, expression: string, more: Partial<ReceiveRequest> = {}): Promise<string[]> {
    const messages = await this.hold(clientId, expression, more)
    await this.ack(clientId, messages)
    return bodiesOf(messages)
  }

  async ack(clientId: string, messages: readonly ReceivedMessage[]): Promise<void> {
    const receipts = messages.map(({ receipt }) => receipt)
    if (receipts.length > 0)
      await this.sim.finish(this.sim.broker.operations.ack({ requestKey: requestKey(), clientId, receipts }))
  }

  terminate(clientId: string): Promise<void> {
    return this.sim.finish(this.sim.broker.operations.terminate(clientId, 'g'))
  }

  /** As `group end-filter`. */
  end(expression: string): Promise<boolean> {
    const { filters, machine } = this.sim.broker
    return this.sim.finish(
      filters.end(machine.group('g') ?? broken('the group exists'), 't', filterId(filterOf(expression))),
    )
  }

  /** A classic heartbeat with a new subscription version, as after a rebalance. */
  heartbeat(clientId: string, expression: string, consumeType?: string): Promise<void> {
    const member = memberOf(clientId, consumeType)
    const expressionType = expression.includes('=') ? 'SQL92' : 'TAG'
    const subscription = { topic: 't', expressionType, expression, version: ++this.#version }
    return this.sim.finish(this.sim.broker.classic.register('g', member, [subscription]))
  }

  unregister(clientId: string): Promise<void> {
    return this.sim.finish(this.sim.broker.classic.unregister('g', clientId))
  }

  /** Without `expression`, as a push consumer, whose pull is served with the group's stored subscription. */
  startPull(
    clientId: string,
    offset: number,
    { expression = '', waitMs = 0, queueId = 0 } = {},
  ): Promise<ClassicPullResult> {
    const { broker, clock } = this.sim
    const stored = broker.classic.consumers('g')?.subscriptions[0]?.expression ?? '*'
    return broker.classic.pull({
      group: 'g',
      topic: 't',
      queueId,
      offset,
      filter: filterOf(expression || stored),
      isGroupFilter: expression === '',
      peer: `${clientId}:1`,
      messagesMax: 32,
      pollUntilMono: clock.mono() + waitMs,
      signal: new AbortController().signal,
    })
  }

  /** The bodies and the next offset. */
  async pull(...request: Parameters<FilterWorld['startPull']>): Promise<[string[], number]> {
    const { messages, nextOffset } = await this.sim.finish(this.startPull(...request))
    return [bodiesOf(messages), nextOffset]
  }
}
