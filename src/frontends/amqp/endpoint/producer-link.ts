/** A link on which the client sends messages: to a fixed address, to a new temporary destination, or to each message's `to`. */
import { isPlainAddress, type Kind } from '../../../base/amqp/address.ts'
import { destinationKindOf, destinationOf } from '../../../broker/api/messages.ts'
import type { Attach, Target } from '../codec/performatives.ts'
import { CONDITION, faultOf, faultOfResult, NO_MEMORY } from './faults.ts'
import { type Inbound, InboundLink } from './inbound-link.ts'
import { interpret } from './interpret.ts'
import type { Fault } from './ports.ts'
import { kindOf, statedKindOf } from './terminus.ts'
import { WIRE_OUTCOMES } from './unsettled.ts'

/**
 * A send is refused if its rate quota is overdrawn for longer than this. A transacted send always waits, because each retry of
 * the transaction could overdraw the quota again.
 */
export const QUOTA_WAIT_MS_MAX = 30_000

const NAMES_MAX = 16
const NO_TARGET = faultOf(CONDITION.invalidField, 'a sending link needs a target')
const NO_ADDRESS = faultOf(
  CONDITION.invalidField,
  'a message on a link without an address needs the property "to"',
)

export class ProducerLink extends InboundLink {
  /** The target address; `undefined` for the anonymous relay, where each message names its own. */
  #address: string | undefined
  /** The destinations of the anonymous relay's recent addresses that are not plain. */
  #names: Map<string, string> | undefined

  attach(attach: Attach): void {
    const { target } = attach
    if (target?.type !== 'target') return this.refuse(attach, NO_TARGET)
    if (target.dynamic === true)
      return this.createTemporary(attach, kindOf(target), (address) =>
        this.#accept(attach, { ...target, address }, address),
      )
    const done = (name?: string | Fault): void => {
      if (!this.isActive) return
      if (typeof name === 'object') this.refuse(attach, name)
      else this.#accept(attach, target, name)
    }
    if (target.address === undefined) this.host.requests.exclusive(undefined, () => done())
    else this.#resolve(target.address, statedKindOf(target), done)
  }

  protected received(inbound: Inbound, bytes: Uint8Array): void {
    const { connection, permissions, requests, shared } = this.host
    const { transaction } = inbound
    const to = this.#address ?? destinationOf(bytes)
    if (to === undefined) return this.reject(inbound, NO_ADDRESS)
    const address = this.#address ?? (isPlainAddress(to) ? to : this.#names?.get(to))
    if (address === undefined) return this.#resolveFirst(to, inbound, bytes)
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

  /** Finds the destination of an address, checks that the client may send there, and creates the destination if allowed. */
  #resolve(address: string, stated: Kind | undefined, done: (name: string | Fault) => void): void {
    const { connection, permissions, requests } = this.host
    interpret(this.host, 'sender', address, stated, (found) => {
      if ('condition' in found) return done(found)
      const { name, kind } = found
      const fault = permissions.targetFault(name)
      if (fault !== undefined) return done(fault)
      const check = kind === undefined ? ({ type: 'resolve' } as const) : ({ type: 'declare', kind } as const)
      requests.exclusive({ ...check, connection, address: name }, (result) =>
        done(result.type === 'done' ? name : faultOfResult(result)),
      )
    })
  }

  #resolveFirst(to: string, inbound: Inbound, bytes: Uint8Array): void {
    const { buffers } = this.host
    if (!buffers.reserveInput(bytes.length)) return this.reject(inbound, NO_MEMORY)
    this.#resolve(to, destinationKindOf(bytes), (name) => {
      buffers.release(bytes.length)
      if (!this.isActive) return inbound.transaction?.doom('a link was detached while its message waited')
      if (typeof name === 'object') return this.reject(inbound, name)
      if (this.#names === undefined || this.#names.size >= NAMES_MAX) this.#names = new Map()
      this.#names.set(to, name)
      this.received(inbound, bytes)
    })
  }

  #accept(attach: Attach, target: Target, name: string | undefined): void {
    this.#address = name
    this.accept(attach, target, this.host.shared.messageBytesMax())
  }
}
