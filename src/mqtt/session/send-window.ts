/**
 * The messages of one connection that have left their subscriptions' cursors and are not finished: their packet ids, their
 * stages and the client's Receive Maximum.
 *
 * In a persistent session, a PUBLISH of QoS 2 and its PUBREL each wait for their report, so that a successor repeats
 * exactly the step that is open (MQTT 5.0, 4.3.3).
 */
import { assert } from '../../base/assert.ts'
import { MQTT_IN_FLIGHT_MAX } from '../../base/mqtt/mqtt-limits.ts'
import type { Delivery } from '../../broker/machine/mqtt/operations.ts'
import { encodeAck } from '../codec/encode.ts'
import type { AckPacket } from '../codec/packets.ts'
import type { Progress } from './progress.ts'
import type { Place, SubscriptionReader } from './reader.ts'
import type { SessionHost } from './session-host.ts'

const PACKET_IDS = 0xffff
const ERROR_CODES_START = 0x80
const AWAITED = { awaitsPuback: 'puback', awaitsPubrec: 'pubrec', awaitsPubcomp: 'pubcomp' } as const

export interface Outgoing {
  /** For QoS 0 its packet id is 0. */
  delivery: Delivery
  /** `undefined` if the subscription ended before this connection. */
  readonly reader: SubscriptionReader | undefined
  /** It comes from an earlier connection. */
  readonly isDuplicate: boolean
  /** Its next packet waits for a report. */
  isHeldBack: boolean
  /** It counts against the client's Receive Maximum. */
  isSent: boolean
}

export class SendWindow {
  readonly size: number
  /** How many deliveries the log stores for the session, including the suspended ones. */
  unfinishedMax = MQTT_IN_FLIGHT_MAX
  readonly #host: SessionHost
  readonly #progress: Progress
  readonly #byPacketId = new Map<number, Outgoing>()
  /** Those whose first packet on this connection is still to be sent, in order. */
  #waiting: Outgoing[] = []
  /** The messages of suspended subscriptions that would otherwise be waiting. They keep their packet ids. */
  #suspended: Outgoing[] = []
  #sentCount = 0
  #lastPacketId: number

  constructor(host: SessionHost, progress: Progress) {
    this.#host = host
    this.#progress = progress
    this.size = Math.min(host.receiveMaximum, MQTT_IN_FLIGHT_MAX)
    // The client may still acknowledge ids of an earlier connection that were never reported.
    this.#lastPacketId = host.shared.random() % PACKET_IDS
  }

  /** Only messages that wait for a report may queue up; their reports are then made together. */
  get hasRoom(): boolean {
    if (this.#byPacketId.size >= this.unfinishedMax) return false
    const count = Math.max(this.#byPacketId.size - this.#suspended.length, this.#waiting.length)
    return count < this.size && this.#waiting[0]?.isHeldBack !== false
  }

  /** The message that can be sent now. Pass it to `sent` or `skipped`. */
  get next(): Outgoing | undefined {
    const [outgoing] = this.#waiting
    return outgoing?.isHeldBack === false && this.#sentCount < this.size ? outgoing : undefined
  }

  resume(delivery: Delivery, reader: SubscriptionReader | undefined): void {
    this.#enqueue({ delivery, reader, isDuplicate: true, isHeldBack: false, isSent: false })
    this.#progress.resumed(delivery)
  }

  /** Call it after subscriptions were suspended, resumed or ended. A PUBREL carries no message, so it is not held. */
  followSuspensions(): void {
    const isSuspended = ({ reader, delivery }: Outgoing): boolean =>
      reader?.isSuspended === true && delivery.stage !== 'awaitsPubcomp'
    const unsent = [...this.#suspended, ...this.#waiting]
    this.#suspended = unsent.filter(isSuspended)
    this.#waiting = unsent.filter((outgoing) => !isSuspended(outgoing))
  }

  add(reader: SubscriptionReader, { isRetained, source }: Place, qos: number): void {
    assert(this.#byPacketId.size < this.unfinishedMax, 'the log has room for each unfinished delivery')
    const { isPersistent } = this.#host
    const packetId = qos === 0 ? 0 : this.#freePacketId()
    const stage = qos === 2 ? 'awaitsPubrec' : 'awaitsPuback'
    const delivery = { packetId, stage, subscription: reader.id, isRetained, source } as const
    const isHeldBack = qos === 2 && isPersistent
    this.#enqueue({ delivery, reader, isDuplicate: false, isHeldBack, isSent: false })
    if (qos > 0) this.#progress.changed(delivery, isHeldBack)
  }

  /** Its PUBLISH was written. */
  sent(outgoing: Outgoing): void {
    assert(this.#waiting[0] === outgoing, 'messages leave in order')
    assert(!outgoing.isHeldBack, 'a PUBLISH that needs a report follows that report')
    this.#waiting.shift()
    outgoing.isSent = true
    const { packetId } = outgoing.delivery
    if (packetId === 0) return
    this.#sentCount++
    assert(this.#sentCount <= this.size, 'the server keeps to the Receive Maximum of the client')
    // Until now the message had to stay in its queue. From now on it must only if it can be sent again.
    if (!this.#host.isPersistent && outgoing.reader?.isShared !== true)
      this.#progress.finished(packetId, false)
  }

  /** Its PUBLISH is not written. If an earlier connection may have sent it with QoS 2, the client must release the id. */
  skipped(outgoing: Outgoing): void {
    this.sent(outgoing)
    const { packetId, stage } = outgoing.delivery
    if (stage === 'awaitsPubcomp') this.#writePubrel(packetId)
    else if (stage === 'awaitsPubrec' && outgoing.isDuplicate) this.#release(outgoing)
    else if (packetId !== 0) this.#finish(outgoing)
  }

  /** An acknowledgement that fits no delivery is ignored. */
  acknowledged({ type, packetId, code }: AckPacket): void {
    const outgoing = this.#byPacketId.get(packetId)
    if (outgoing?.isSent !== true || outgoing.isHeldBack || type !== AWAITED[outgoing.delivery.stage]) return
    if (type === 'pubrec' && code < ERROR_CODES_START) this.#release(outgoing)
    else this.#finish(outgoing)
  }

  /** The log has these deliveries. */
  recorded(deliveries: readonly Delivery[]): void {
    for (const delivery of deliveries) {
      const outgoing = this.#byPacketId.get(delivery.packetId)
      if (outgoing?.delivery !== delivery || !outgoing.isHeldBack) continue
      outgoing.isHeldBack = false
      if (outgoing.isSent) this.#writePubrel(delivery.packetId)
    }
  }

  #enqueue(outgoing: Outgoing): void {
    const { packetId } = outgoing.delivery
    this.#waiting.push(outgoing)
    if (packetId !== 0) this.#byPacketId.set(packetId, outgoing)
  }

  #release(outgoing: Outgoing): void {
    assert(outgoing.delivery.stage === 'awaitsPubrec', 'only a PUBLISH of QoS 2 is released, and once')
    outgoing.delivery = { ...outgoing.delivery, stage: 'awaitsPubcomp' }
    if (!this.#host.isPersistent) return this.#writePubrel(outgoing.delivery.packetId)
    outgoing.isHeldBack = true
    this.#progress.changed(outgoing.delivery, true)
  }

  #writePubrel(packetId: number): void {
    this.#host.output.answer(encodeAck(this.#host.dialect, 'pubrel', packetId))
  }

  #finish({ delivery: { packetId }, reader }: Outgoing): void {
    assert(this.#byPacketId.get(packetId)?.isSent === true, 'a delivery finishes once, after it was sent')
    this.#byPacketId.delete(packetId)
    this.#sentCount--
    this.#progress.finished(packetId, reader?.isShared === true)
  }

  #freePacketId(): number {
    do this.#lastPacketId = (this.#lastPacketId % PACKET_IDS) + 1
    while (this.#byPacketId.has(this.#lastPacketId))
    return this.#lastPacketId
  }
}
