/** A gRPC consumer. It receives and acknowledges; a failed delivery times out. */
import { Aborter } from '../../../../src/base/signal.ts'
import type { Receipt } from '../../../../src/broker/machine/commands.ts'
import { attemptOf } from '../../../../src/broker/machine/consume/claims/delivery-number.ts'
import { type GroupPlan, LANES, LITE_TOPIC } from './catalog.ts'
import type { Cluster } from '../member/cluster.ts'
import { keyOf } from './messages.ts'
import { filterOf, POLL_MS, type Received, type Session } from './session.ts'

export class GrpcSession implements Session {
  readonly #plan: GroupPlan
  readonly #cluster: Cluster
  readonly #receipts = new WeakMap<Received, Receipt>()
  #subscriptionVersion = 0
  #hasReceived = false

  constructor(plan: GroupPlan, cluster: Cluster) {
    this.#plan = plan
    this.#cluster = cluster
  }

  /** A consumer of lite topics subscribes again in each session, because subscriptions expire during its pauses. */
  async open(): Promise<boolean> {
    const cluster = this.#cluster
    const { name, topic } = this.#plan
    if (topic !== LITE_TOPIC.name) return true
    await cluster.retryOnLeader(({ broker }) => {
      const version = ++this.#subscriptionVersion
      const request = { requestKey: cluster.newRequestKey(), clientId: name, group: name, topic, version }
      const start = this.#hasReceived ? null : ({ from: 'min' } as const)
      return broker.lite.sync({ ...request, action: 'add', names: LANES, start })
    })
    return true
  }

  async receive(messagesMax: number): Promise<readonly Received[] | undefined> {
    const cluster = this.#cluster
    const { name, topic, invisibleMs, protocol } = this.#plan
    const answer = await cluster.call(({ broker, clock }) =>
      broker.operations.receive({
        requestKey: cluster.newRequestKey(),
        clientId: name,
        group: name,
        topic,
        filter: filterOf(this.#plan),
        messagesMax,
        invisibleMs,
        autoRenew: false,
        pollUntilMono: clock.mono() + POLL_MS,
        signal: new Aborter(),
      }),
    )
    return answer?.value.map(({ stored, offset, deadLetter, receipt }) => {
      const mayBeCopy = deadLetter || protocol === 'switching'
      const received = {
        key: keyOf(stored),
        offset: mayBeCopy ? undefined : offset,
        attempt: attemptOf(receipt.attempt),
      }
      this.#receipts.set(received, receipt)
      this.#hasReceived = true
      return received
    })
  }

  async settle(processed: readonly Received[]): Promise<boolean> {
    if (processed.length === 0) return true
    const receipts = processed.map((message) => this.#receipts.get(message))
    // Several messages take two requests, which the leader merges. Some of the pairs may be deferred.
    const parts = receipts.length === 1 ? [receipts] : [receipts.slice(0, 1), receipts.slice(1)]
    const requests = parts.map((part) => ({
      requestKey: this.#cluster.newRequestKey(),
      clientId: this.#plan.name,
      receipts: part,
      acceptsLate: receipts.length % 3 !== 0,
      isDeferrable: receipts.length % 2 === 0,
    }))
    const answer = await this.#cluster.call(({ broker }) =>
      Promise.all(requests.map((request) => broker.operations.ack(request))),
    )
    return answer?.value.flat().every(Boolean) === true
  }

  /** Outstanding claims remain for the next session's protocol to handle. */
  async close(): Promise<void> {}
}
