/** A link on which the client receives messages. The link is recorded in the log from its `attach` to its `detach`. */
import { type Address, isTopicQueue } from '../../../base/amqp/address.ts'
import { assert } from '../../../base/assert.ts'
import type { Attach as AttachRequest, Lookup, Result, Source } from '../../../broker/api/amqp.ts'
import {
  type Attach,
  type Flow,
  SENDER_SETTLE_MODE,
  type Source as WireSource,
} from '../codec/performatives.ts'
import { ClaimFeed } from './claim-feed.ts'
import { CopyFeed } from './copy-feed.ts'
import { Dispatcher } from './dispatcher.ts'
import { CONDITION, faultOf, faultOfResult, SOURCE_DELETED } from './faults.ts'
import { interpret } from './interpret.ts'
import { type Ending, Link } from './link.ts'
import type { Fault } from './ports.ts'
import {
  echoOf,
  kindOf,
  sourceOf,
  statedKindOf,
  subscriptionOf,
  unservedOf,
  wireSourceOf,
} from './terminus.ts'
import { WIRE_OUTCOMES } from './unsettled.ts'

const NO_ADDRESS = faultOf(CONDITION.invalidField, 'the source of a receiving link needs an address')

type Attached = Extract<Result, { type: 'attached' }>

export class ConsumerLink extends Link {
  /** `undefined` until the link exists in the log. */
  #attached: Attached | undefined
  #dispatcher: Dispatcher | undefined

  attach(attach: Attach): void {
    const { source } = attach
    if (source === undefined)
      this.#submit(attach, {
        type: 'lookup',
        connection: this.host.connection,
        subscription: subscriptionOf(attach),
      })
    else if (source.dynamic === true)
      this.createTemporary(attach, kindOf(source), (address) => this.#attachTo(attach, source, address))
    else if (source.address === undefined) this.refuse(attach, NO_ADDRESS)
    else this.#attachTo(attach, source, source.address)
  }

  flow(flow: Flow): void {
    this.#dispatcher?.flow(flow)
  }

  transfer(): void {
    this.fail(faultOf(CONDITION.illegalState, 'a receiver sent a transfer'))
  }

  protected release(): void {
    this.#dispatcher?.close()
    if (this.#attached === undefined) return
    const { link, source } = this.#attached
    this.host.shared.watch.delete(link)
    if (this.host.sources.delete(link)) this.host.memory.keep(-source.selector.length)
  }

  protected override leave({ isLost, isExcused, isClosed }: Ending, refused: (fault: Fault) => void): void {
    if (this.#attached === undefined) return
    const { connection, requests, settlements } = this.host
    const { link, source } = this.#attached
    const feed = this.#dispatcher?.feed
    if (feed !== undefined)
      this.session.unsettled.returnAll(feed, isExcused ? 'excuse' : isLost ? 'fail' : 'release')
    settlements.flush()
    const unsubscribes =
      isClosed && source.subscription?.isDurable === true && !isTopicQueue(source.subscription)
    requests.submit({ type: 'detach', connection, link, unsubscribes }, (result) => {
      if (unsubscribes && result.type !== 'done') refused(faultOfResult(result))
    })
  }

  #attachTo(attach: Attach, wire: WireSource, address: string): void {
    interpret(this.host, 'receiver', address, statedKindOf(wire), (result) => {
      if (!this.isActive) return
      if ('condition' in result) this.refuse(attach, result)
      else this.#attachSource(attach, wire, result)
    })
  }

  #attachSource(attach: Attach, wire: WireSource, address: Address): void {
    const unserved = unservedOf(wire, address)
    if (unserved !== undefined)
      return this.refuse(attach, faultOf(CONDITION.notImplemented, `${unserved} is not supported`))
    const source = sourceOf(attach.name, wire, address)
    const fault = this.#faultOf(source)
    if (fault === undefined)
      this.#submit(attach, { type: 'attach', connection: this.host.connection, source })
    else this.refuse(attach, fault)
  }

  #submit(attach: Attach, request: AttachRequest | Lookup): void {
    // Messages that an earlier link has returned must reach the log first, so that this link receives them before newer ones.
    this.host.settlements.flush()
    this.host.requests.exclusive(request, (result) => {
      if (!this.isActive) return
      if (result.type !== 'attached') return this.refuse(attach, faultOfResult(result))
      assert(this.#attached === undefined, 'a link attaches to one source')
      this.#attached = result
      const fault = request.type === 'lookup' ? this.#faultOf(result.source) : undefined
      if (fault === undefined) this.#accept(attach, result)
      else this.refuse(attach, fault)
    })
  }

  #faultOf(source: Source): Fault | undefined {
    return this.host.permissions.sourceFault(source, this.host.containerId)
  }

  #accept(attach: Attach, attached: Attached): void {
    const { name, handle, sndSettleMode, rcvSettleMode, target, source: wire } = attach
    const { source } = attached
    this.#start(attach, attached)
    this.send({
      type: 'attach',
      name,
      handle,
      role: 'sender',
      sndSettleMode,
      rcvSettleMode,
      source: wire === undefined ? wireSourceOf(source) : echoOf(wire, source),
      target,
      initialDeliveryCount: 0,
    })
  }

  /** Starts the deliveries. Rule: no closure here references `attach`, whose memory is not charged to the client. */
  #start(attach: Attach, { link, source, cursor }: Attached): void {
    const { host } = this
    const isLookup = attach.source === undefined
    const defaultOutcome = attach.source?.defaultOutcome ?? WIRE_OUTCOMES.fail
    const dispatcher = new Dispatcher({
      session: this.session,
      handle: this.handle,
      isPresettled: attach.sndSettleMode === SENDER_SETTLE_MODE.settled,
      messageBytesMax: attach.maxMessageSize || Number.POSITIVE_INFINITY,
      defaultOutcome: defaultOutcome.type === 'rejected' ? WIRE_OUTCOMES.reject : defaultOutcome,
      fail: (fault) => this.fail(fault),
      feedOf: (sink) => {
        if (isLookup) return undefined
        if (source.mode === 'queue' || source.mode === 'subscription') return new ClaimFeed(host, sink, link)
        return new CopyFeed(host, sink, link, cursor, source.mode === 'topic')
      },
    })
    assert(this.isActive, 'only an active link starts to deliver')
    this.#dispatcher = dispatcher
    host.sources.set(link, { ...source, fail: dispatcher.fail })
    host.memory.keep(source.selector.length)
    const watched = { ready: () => dispatcher.feed?.wake(), ended: () => this.#ended() }
    host.shared.watch.add(link, watched, host.shared.stream.index)
  }

  /**
   * The log has ended the link. The `detach` waits for a later task, because the same changes may end the connection too,
   * and the client should then see only the `close` and reconnect.
   */
  #ended(): void {
    this.host.shared.work.add(() => this.fail(SOURCE_DELETED))
  }
}
