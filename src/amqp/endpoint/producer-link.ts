/** A link on which the client sends messages: to a fixed address, to a new temporary destination, or to each message's `to`. */
import { destinationOf } from '../../broker/message/amqp-sections.ts'
import type { Attach, Target } from '../codec/performatives.ts'
import { CONDITION, faultOf, faultOfResult } from './faults.ts'
import { type Inbound, InboundLink } from './inbound-link.ts'
import type { Fault } from './ports.ts'
import { kindOf } from './terminus.ts'
import { WIRE_OUTCOMES } from './unsettled.ts'

/**
 * A send is refused if its rate quota is overdrawn for longer than this. A transacted send always waits, because each retry of
 * the transaction could overdraw the quota again.
 */
export const QUOTA_WAIT_MS_MAX = 30_000

const NO_TARGET = faultOf(CONDITION.invalidField, 'a sending link needs a target')
const NO_ADDRESS = faultOf(
  CONDITION.invalidField,
  'a message on a link without an address needs the property "to"',
)

export class ProducerLink extends InboundLink {
  /** The target address; `undefined` for the anonymous relay, where each message names its own. */
  #address: string | undefined

  attach(attach: Attach): void {
    const { connection, permissions, requests } = this.host
    const { target } = attach
    if (target?.type !== 'target') return this.refuse(attach, NO_TARGET)
    if (target.dynamic === true)
      return this.createTemporary(attach, kindOf(target), (address) =>
        this.#accept(attach, { ...target, address }),
      )
    const { address } = target
    const fault = address === undefined ? undefined : permissions.targetFault(address)
    if (fault !== undefined) return this.refuse(attach, fault)
    const kind = (['topic', 'queue'] as const).find((one) => target.capabilities?.includes(one))
    const check = kind === undefined ? ({ type: 'resolve' } as const) : ({ type: 'declare', kind } as const)
    requests.exclusive(address === undefined ? undefined : { ...check, connection, address }, (result) => {
      if (!this.isActive) return
      if (result.type === 'done') this.#accept(attach, target)
      else this.refuse(attach, faultOfResult(result))
    })
  }

  protected received(inbound: Inbound, bytes: Uint8Array): void {
    const { connection, permissions, requests, shared } = this.host
    const { transaction } = inbound
    const address = this.#address ?? destinationOf(bytes)
    if (address === undefined) return this.reject(inbound, NO_ADDRESS)
    const waitMs = permissions.quotaWaitMs(address)
    if (waitMs > 0 && (waitMs <= QUOTA_WAIT_MS_MAX || transaction !== undefined))
      return this.postpone(inbound, bytes)
    const message = { address, bytes }
    const fault = permissions.admit(address, bytes.length) ?? transaction?.send(message)
    if (fault !== undefined) return this.reject(inbound, fault)
    if (transaction !== undefined) return this.answer(inbound, transaction.accepted)
    requests.submit({ type: 'send', connection, message }, (result) => {
      if (result.type !== 'done') return this.reject(inbound, faultOfResult(result))
      shared.counters.published++
      this.answer(inbound, WIRE_OUTCOMES.accept)
    })
  }

  protected override reject(inbound: Inbound, fault: Fault): void {
    this.host.shared.counters.refused++
    super.reject(inbound, fault)
  }

  #accept(attach: Attach, target: Target): void {
    this.#address = target.address
    this.accept(attach, target, this.host.shared.messageBytesMax())
  }
}
