/** The open front ends of a member. Passes each event to all of them in list order, and merges what they report. */
import type { ClientSource } from '../admin/client-admin.ts'
import { assert } from '../base/assert.ts'
import type { CheckRelay } from '../broker/api/delivery.ts'
import type { FrontEnd, FrontEndFacts, GrpcServices } from '../core/front-end.ts'
import type { Family } from '../observe/prometheus.ts'
import type { OtherProtocol } from '../rpc/transport/server.ts'

export class FrontEnds {
  readonly #all: FrontEnd[] = []
  /** Kept apart because every applied batch visits them. */
  readonly #appliedHooks: (() => void)[] = []
  #relay: CheckRelay = { check: async () => false }

  add(frontEnd: FrontEnd): void {
    this.#all.push(frontEnd)
    if (frontEnd.applied !== undefined) this.#appliedHooks.push(frontEnd.applied.bind(frontEnd))
    this.#relay = frontEnd.checkRelay?.(this.#relay) ?? this.#relay
  }

  applied(): void {
    for (const hook of this.#appliedHooks) hook()
  }

  tell(event: (frontEnd: FrontEnd) => void): void {
    for (const frontEnd of this.#all) event(frontEnd)
  }

  /** Waits for the step of each front end before it begins the next. */
  async inTurn(step: (frontEnd: FrontEnd) => Promise<void> | void): Promise<void> {
    for (const frontEnd of this.#all) await step(frontEnd)
  }

  /** Begins the steps of all front ends at once. */
  async together(step: (frontEnd: FrontEnd) => unknown): Promise<void> {
    await Promise.all(this.#all.map(step))
  }

  /** Asks a producer of any protocol for the outcome of a transaction. */
  readonly check: CheckRelay['check'] = (topic, id, stored) => this.#relay.check(topic, id, stored)

  grpc(): GrpcServices[] {
    return this.#all.flatMap(({ grpc }) => grpc ?? [])
  }

  clientPortProtocol(): OtherProtocol | undefined {
    const protocols = this.#all.flatMap(({ clientPortProtocol }) => clientPortProtocol ?? [])
    assert(protocols.length <= 1, 'at most one protocol shares the client port with gRPC')
    return protocols[0]
  }

  get http(): FrontEnd['http'] {
    return this.#all.find(({ http }) => http !== undefined)?.http
  }

  clients(): ClientSource[] {
    return this.#all.flatMap(({ clients }) => clients ?? [])
  }

  metrics(): Family[] {
    return this.#all.flatMap((frontEnd) => frontEnd.metrics?.() ?? [])
  }

  facts(): Required<FrontEndFacts> {
    const all = this.#all.map((frontEnd) => frontEnd.facts?.() ?? {})
    return {
      classic: all.find(({ classic }) => classic !== undefined)?.classic,
      jobs: all.flatMap(({ jobs }) => jobs ?? []),
      securityNotes: all.flatMap(({ securityNotes }) => securityNotes ?? []),
    }
  }
}
