/** A broker with a topic of type LITE, `parent`, and short ways to use its lite topics as clients do. */
import type { ReceivedMessage, ReceiveRequest, SendResult } from '../../../src/broker/leader-port.ts'
import type { SyncLiteRequest } from '../../../src/broker/lite/lite-operations.ts'
import {
  bodyText,
  message,
  requestKey,
  SimBroker,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'
import { storedFor } from '../../support/stored.ts'

const LITE = 5

export class LiteWorld {
  readonly sim: SimBroker

  private constructor(sim: SimBroker) {
    this.sim = sim
  }

  static async start(options: SimBrokerOptions = {}): Promise<LiteWorld> {
    const sim = await SimBroker.start(options)
    if (options.after === undefined) await sim.finish(sim.admin.createTopic('parent', LITE, 0))
    return new LiteWorld(sim)
  }

  /** Sends a message for each body, one after the other. */
  async send(lite: string, bodies: readonly string[]): Promise<readonly SendResult[]> {
    const results: SendResult[] = []
    for (const body of bodies) {
      const stored = storedFor(
        { messageId: `${lite}-${body}`.slice(0, 256), messageType: LITE, liteTopic: lite },
        {},
        body,
      )
      new DataView(stored.buffer, stored.byteOffset).setBigUint64(40, BigInt(this.sim.broker.storeTime()))
      const request = { ...message('parent', ''), messages: [stored], bytes: stored.byteLength }
      const kind = { messageTypes: new Set([LITE]), liteTopics: new Set([lite]) }
      results.push(...(await this.sim.finish(this.sim.broker.operations.send({ ...request, ...kind }))))
    }
    return results
  }

  sync(clientId: string, names: readonly string[], changes: Partial<SyncLiteRequest> = {}): Promise<void> {
    const request: SyncLiteRequest = {
      requestKey: requestKey(),
      clientId,
      group: 'g',
      topic: 'parent',
      action: 'add',
      names,
      version: 0,
      start: null,
      ...changes,
    }
    return this.sim.finish(this.sim.broker.lite.sync(request))
  }

  /** Begins a receive; the caller lets time pass. */
  receiving(clientId: string, changes: Partial<ReceiveRequest> = {}): Promise<readonly ReceivedMessage[]> {
    return this.sim.receive({ topic: 'parent', clientId, ...changes })
  }

  receive(clientId: string, changes: Partial<ReceiveRequest> = {}): Promise<readonly ReceivedMessage[]> {
    return this.sim.finish(this.receiving(clientId, changes))
  }

  /** Receives, acknowledges and tells the bodies. */
  async take(clientId: string, changes: Partial<ReceiveRequest> = {}): Promise<string[]> {
    const messages = await this.receive(clientId, changes)
    await this.ack(messages)
    return messages.map(bodyText)
  }

  async ack(messages: readonly ReceivedMessage[]): Promise<void> {
    if (messages.length === 0) return
    const receipts = messages.map(({ receipt }) => receipt)
    const request = { requestKey: requestKey(), clientId: 'any', receipts }
    const valid = await this.sim.finish(this.sim.broker.operations.ack(request))
    if (valid.includes(false)) throw new Error('an ack was refused')
  }

  /** Has the message come again later, without counting this delivery. */
  async putOff(message: ReceivedMessage | undefined, invisibleMs: number): Promise<void> {
    if (message === undefined) throw new Error('there is no message to put off')
    const request = { requestKey: requestKey(), clientId: 'any', receipt: message.receipt, invisibleMs }
    const { valid } = await this.sim.finish(
      this.sim.broker.operations.changeInvisible({ ...request, suspend: true }),
    )
    if (!valid) throw new Error('the message could not be put off')
  }

  /** Has the group give these messages up. */
  async moveToDeadLetters(messages: readonly ReceivedMessage[]): Promise<void> {
    for (const { receipt } of messages) {
      const request = { requestKey: requestKey(), clientId: 'any', group: 'g', topic: 'parent', receipt }
      await this.sim.finish(this.sim.broker.deadLetters.forward({ ...request, messageId: '' }))
    }
  }

  /** Gives the group all its dead letters back. */
  async redrive(): Promise<number> {
    const { deadLetters } = this.sim.broker
    const until = await this.sim.finish(deadLetters.planRedrive('g', 1_000))
    return (await this.sim.finish(deadLetters.redrive({ group: 'g', to: 'parent', until }))).moved
  }

  get liteTopics(): string[] {
    const { machine } = this.sim.broker
    return [...machine.liteTopics(machine.topic('parent')?.id ?? 0)].map(({ name }) => name).sort()
  }
}
