/** Encodes frames. Pure. */
import { DESCRIPTOR, UNKNOWN_DESCRIPTOR } from '../../../base/amqp/descriptors.ts'
import { AmqpWriter } from '../../../base/amqp/writer.ts'
import { unreachable } from '../../../base/assert.ts'
import { putUint32 } from '../../../base/bytes.ts'
import { FRAME_HEAD_BYTES, FRAME_TYPE } from './frame-reader.ts'
import type {
  AmqpError,
  Attach,
  Begin,
  Coordinator,
  DeliveryState,
  Fields,
  Filter,
  Open,
  Performative,
  SaslBody,
  Source,
  Target,
  TransactionControl,
} from './performatives.ts'

export const HEARTBEAT = Uint8Array.of(0, 0, 0, FRAME_HEAD_BYTES, FRAME_HEAD_BYTES / 4, FRAME_TYPE.amqp, 0, 0)
/** The largest size of a `transfer` frame without its payload, provided that its delivery state carries no error. */
export const TRANSFER_HEAD_BYTES_MAX = 128

/** The buffer that all encoders share. Each encoder clears it first, and returns a copy of the bytes. */
const out = new AmqpWriter(4_096)

/** The size of the frame includes `payloadBytes`, which the caller writes after the result. */
export function encodeFrame(channel: number, performative: Performative, payloadBytes = 0): Uint8Array {
  out.clear().raw(HEARTBEAT)
  writePerformative(performative)
  return frame(FRAME_TYPE.amqp, channel, payloadBytes)
}

export function encodeSasl(body: SaslBody): Uint8Array {
  out.clear().raw(HEARTBEAT)
  writeSasl(body)
  return frame(FRAME_TYPE.sasl, 0, 0)
}

/** Encodes a complete message to the transaction coordinator. */
export function encodeControl(control: TransactionControl): Uint8Array {
  out.clear().descriptor(DESCRIPTOR.amqpValue).composite(DESCRIPTOR[control.type])
  if (control.type === 'declare') out.encoded(control.globalId)
  else out.binary(control.txnId).boolean(control.fail)
  return out.end().done()
}

function frame(type: number, channel: number, payloadBytes: number): Uint8Array {
  const bytes = out.done()
  putUint32(bytes, 0, bytes.length + payloadBytes)
  bytes[5] = type
  bytes[6] = channel >>> 8
  bytes[7] = channel
  return bytes
}

function writePerformative(body: Performative): void {
  out.composite(DESCRIPTOR[body.type])
  switch (body.type) {
    case 'transfer':
      out.uint(body.handle).uint(body.deliveryId).binary(body.deliveryTag).uint(body.messageFormat)
      out.boolean(body.settled).boolean(body.more).ubyte(body.rcvSettleMode)
      writeState(body.state).boolean(body.resume).boolean(body.aborted)
      break
    case 'disposition':
      out.boolean(body.role === 'receiver')
      out.uint(body.first).uint(body.last).boolean(body.settled)
      writeState(body.state)
      break
    case 'flow':
      out
        .uint(body.nextIncomingId)
        .uint(body.incomingWindow)
        .uint(body.nextOutgoingId)
        .uint(body.outgoingWindow)
      out.uint(body.handle).uint(body.deliveryCount).uint(body.linkCredit).uint(body.available)
      out.boolean(body.drain).boolean(body.echo)
      writeFields(body.properties)
      break
    case 'open':
      out.string(body.containerId).string(body.hostname).uint(body.maxFrameSize).ushort(body.channelMax)
      out.uint(body.idleTimeOut).null().null()
      writeExtensions(body)
      break
    case 'begin':
      out.ushort(body.remoteChannel).uint(body.nextOutgoingId)
      out.uint(body.incomingWindow).uint(body.outgoingWindow).uint(body.handleMax)
      writeExtensions(body)
      break
    case 'attach':
      out.string(body.name).uint(body.handle)
      out.boolean(body.role === 'receiver')
      out.ubyte(body.sndSettleMode).ubyte(body.rcvSettleMode)
      writeSource(body.source)
      writeTarget(body.target).null().null().uint(body.initialDeliveryCount).ulong(body.maxMessageSize)
      writeExtensions(body)
      break
    case 'detach':
      out.uint(body.handle).boolean(body.closed)
      writeError(body.error)
      break
    case 'end':
    case 'close':
      writeError(body.error)
      break
    default:
      unreachable(body)
  }
  out.end()
}

function writeSasl(body: SaslBody): AmqpWriter {
  out.composite(DESCRIPTOR[body.type])
  switch (body.type) {
    case 'saslMechanisms':
      return out.symbols(body.mechanisms).end()
    case 'saslInit':
      return out.symbol(body.mechanism).binary(body.initialResponse).string(body.hostname).end()
    case 'saslChallenge':
      return out.binary(body.challenge).end()
    case 'saslResponse':
      return out.binary(body.response).end()
    case 'saslOutcome':
      return out.ubyte(body.code).binary(body.additionalData).end()
    default:
      return unreachable(body)
  }
}

function writeExtensions(body: Open | Begin | Attach): AmqpWriter {
  out.symbols(body.offeredCapabilities).symbols(body.desiredCapabilities)
  return writeFields(body.properties)
}

function writeSource(source: Source | undefined): AmqpWriter {
  if (source === undefined) return out.null()
  writeTerminus(DESCRIPTOR.source, source).symbol(source.distributionMode)
  writeFilters(source.filters?.filter(({ descriptor }) => descriptor !== UNKNOWN_DESCRIPTOR) ?? [])
  return writeState(source.defaultOutcome).symbols(source.outcomes).symbols(source.capabilities).end()
}

function writeTarget(target: Target | Coordinator | undefined): AmqpWriter {
  if (target === undefined) return out.null()
  if (target.type === 'target') writeTerminus(DESCRIPTOR.target, target)
  else out.composite(DESCRIPTOR.coordinator)
  return out.symbols(target.capabilities).end()
}

/** Writes the fields that a source and a target share. The caller adds the other fields and ends the list. */
function writeTerminus(descriptor: number, terminus: Source | Target): AmqpWriter {
  out.composite(descriptor).string(terminus.address).uint(terminus.durable).symbol(terminus.expiryPolicy)
  out.uint(terminus.timeout).boolean(terminus.dynamic)
  return writeFields(terminus.dynamicNodeProperties)
}

function writeFilters(filters: readonly Filter[]): AmqpWriter {
  if (filters.length === 0) return out.null()
  out.map()
  for (const { name, descriptor, value } of filters) out.symbol(name).descriptor(descriptor).value(value)
  return out.end()
}

function writeState(state: DeliveryState | undefined): AmqpWriter {
  if (state === undefined) return out.null()
  out.composite(state.type === 'transactional' ? DESCRIPTOR.transactionalState : DESCRIPTOR[state.type])
  switch (state.type) {
    case 'accepted':
    case 'released':
      return out.end()
    case 'rejected':
      return writeError(state.error).end()
    case 'modified':
      return out.boolean(state.deliveryFailed).boolean(state.undeliverableHere).end()
    case 'declared':
      return out.binary(state.txnId).end()
    case 'received':
      return out.uint(state.sectionNumber).ulong(state.sectionOffset).end()
    case 'transactional':
      out.binary(state.txnId)
      return writeState(state.outcome).end()
    default:
      return unreachable(state)
  }
}

function writeError(error: AmqpError | undefined): AmqpWriter {
  if (error === undefined) return out.null()
  out.composite(DESCRIPTOR.error).symbol(error.condition).string(error.description)
  return writeFields(error.info).end()
}

function writeFields(fields: Fields | undefined): AmqpWriter {
  if (fields === undefined) return out.null()
  out.map()
  for (const [key, value] of fields) out.symbol(key).value(value)
  return out.end()
}
