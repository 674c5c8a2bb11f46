/**
 * Provides the services and codecs of the .proto files, with fixed options.
 *
 * In decoded messages, field names are camelCase, enums and 64-bit integers are `number`, and bytes are a Buffer view
 * of the input. Absent scalars have their default, absent sub-messages are `null`, and absent repeated fields and maps
 * are empty; absent `optional` scalars and oneof members are omitted. A 64-bit value beyond 2^53 - 1 decodes to an
 * unsafe integer. A server scans each request before decoding it (`checks/`).
 */
import protobuf from 'protobufjs8/light.js'
import { bufferOf } from '../base/bytes.ts'
import { BrokerError } from '../base/errors.ts'
import type { Draft } from './draft.ts'
import { checkTypeName, serviceOf, type ServiceDefinition, typeOf } from './proto-types.ts'
import { VarintReader } from './varint-reader.ts'

const DECODING: protobuf.IConversionOptions = {
  longs: Number,
  enums: Number,
  defaults: true,
  arrays: true,
  objects: true,
  oneofs: false,
  json: false,
}

const callsByService = new Map<string, Readonly<Record<string, CallDefinition>>>()

/** Encodes and decodes one message type. */
export interface MessageCodec<Message extends object> {
  /** Fields that are absent or `null` are not written. */
  readonly encode: (message: Draft<Message>) => Buffer
  /** Throws `BrokerError` BAD_REQUEST when the bytes are not a message of this type. */
  readonly decode: (bytes: Uint8Array) => Message
}

/** A call of a service: its path and both sides' codecs. */
export interface CallDefinition {
  /** For example `/dledger.v1.Admin/ListTopics`. */
  readonly path: string
  readonly requestStream: boolean
  readonly responseStream: boolean
  readonly request: MessageCodec<object>
  readonly response: MessageCodec<object>
  readonly requestShape: () => MessageShape
  readonly responseShape: () => MessageShape
}

/** A message type as its definition file declares it. */
export interface MessageShape {
  /** Without the package. */
  readonly name: string
  readonly fields: readonly FieldShape[]
}

export interface FieldShape {
  /** In camelCase. */
  readonly name: string
  readonly number: number
  /** A scalar type such as `uint64`, or `enum` or `message`. */
  readonly type: string
  /** A map is a list of messages with a key and a value. */
  readonly isRepeated: boolean
  readonly isMap: boolean
  readonly message: (() => MessageShape) | undefined
}

/** The shape of a message type by its full name. */
export function shapeOf(typeName: string): MessageShape {
  return shapeOfType(typeOf(typeName))
}

function shapeOfType({ name, fieldsArray }: protobuf.Type): MessageShape {
  return {
    name,
    fields: fieldsArray.map((field) =>
      field instanceof protobuf.MapField ? mapShape(field) : fieldShape(field),
    ),
  }
}

function fieldShape({ name, id, type, repeated, resolvedType }: protobuf.FieldBase): FieldShape {
  const message = resolvedType instanceof protobuf.Type ? () => shapeOfType(resolvedType) : undefined
  const named = message === undefined ? 'enum' : 'message'
  return {
    name,
    number: id,
    type: resolvedType === null ? type : named,
    isRepeated: repeated,
    isMap: false,
    message,
  }
}

function mapShape(field: protobuf.MapField): FieldShape {
  const value = { ...fieldShape(field), name: 'value', number: 2 }
  const key = { ...value, name: 'key', number: 1, type: field.keyType, message: undefined }
  const entry = { name: protobuf.util.ucFirst(field.name), fields: [key, value] }
  return {
    name: field.name,
    number: field.id,
    type: 'message',
    isRepeated: true,
    isMap: true,
    message: () => entry,
  }
}

/** The codec of a message type by its full name, for example `apache.rocketmq.v2.SendMessageRequest`. */
export function codecOf<Message extends object>(typeName: string): MessageCodec<Message> {
  checkTypeName(typeName)
  return lazyCodec(typeName, typeName)
}

/** The calls of a service by its full name, for example `dledger.v1.Admin`. */
export function callsOf(serviceName: string): Readonly<Record<string, CallDefinition>> {
  const calls =
    callsByService.get(serviceName) ??
    Object.fromEntries(
      Object.entries(serviceOf(serviceName)).map(([name, call]) => [
        name,
        definitionOf(`/${serviceName}/${name}`, call),
      ]),
    )
  callsByService.set(serviceName, calls)
  return calls
}

function definitionOf(path: string, call: ServiceDefinition[string]): CallDefinition {
  return {
    path,
    requestStream: call.requestStream === true,
    responseStream: call.responseStream === true,
    request: lazyCodec(call.request, `request of ${path}`),
    response: lazyCodec(call.response, `response of ${path}`),
    requestShape: () => shapeOf(call.request),
    responseShape: () => shapeOf(call.response),
  }
}

/** The type is created for the first message, because a process uses few of its codecs. */
function lazyCodec<Message extends object>(typeName: string, what: string): MessageCodec<Message> {
  let type: protobuf.Type | undefined
  return {
    encode(message) {
      type ??= typeOf(typeName)
      return type.encode(type.fromObject(message)).finish() as Buffer
    },
    decode(bytes) {
      type ??= typeOf(typeName)
      try {
        return type.toObject(type.decode(new VarintReader(bufferOf(bytes))), DECODING) as Message
      } catch (cause) {
        throw new BrokerError('BAD_REQUEST', `the bytes are not a valid ${what}`, { cause })
      }
    },
  }
}
