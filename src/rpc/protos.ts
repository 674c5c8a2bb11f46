/**
 * Loads each .proto file once, with fixed options, and provides its services and codecs.
 *
 * In decoded messages, field names are camelCase, enums and 64-bit integers are `number`, and bytes are a Buffer view
 * of the input. Absent scalars have their default, absent sub-messages are `null`, and absent repeated fields and maps
 * are empty; absent `optional` scalars and oneof members are omitted. A 64-bit value beyond 2^53 - 1 decodes to an
 * unsafe integer. A server scans each request before decoding it (`checks/`).
 */
import { fileURLToPath } from 'node:url'
import {
  loadSync,
  type MessageTypeDefinition,
  type MethodDefinition,
  type Options,
  type PackageDefinition,
  type ServiceDefinition,
} from '@grpc/proto-loader'
import { broken } from '../base/assert.ts'
import { BrokerError } from '../base/errors.ts'
import type { Draft } from './draft.ts'

/** The directory of the .proto files. The relative path is the same from `src/rpc` and from `dist/rpc`. */
export const PROTO_FOLDER = fileURLToPath(new URL('../../proto', import.meta.url))

const OPTIONS: Options = {
  keepCase: false,
  longs: Number,
  enums: Number,
  defaults: true,
  arrays: true,
  objects: true,
  oneofs: true,
  json: false,
  includeDirs: [PROTO_FOLDER],
}

/** Which file defines a package or service. A name belongs to the longest prefix. */
const FILES: Readonly<Record<string, readonly string[]>> = {
  'apache.rocketmq.v2.': ['apache/rocketmq/v2/service.proto', 'apache/rocketmq/v2/admin.proto'],
  'dledger.v1.': [
    'dledger/v1/namesrv.proto',
    'dledger/v1/admin.proto',
    'dledger/v1/ledger.proto',
    'dledger/v1/members.proto',
    'dledger/v1/query.proto',
    'dledger/v1/quotas.proto',
    'dledger/v1/snapshots.proto',
    'dledger/v1/clients.proto',
    'dledger/v1/storage.proto',
    'dledger/v1/transactions.proto',
    'dledger/v1/access.proto',
    'dledger/v1/settings.proto',
    'dledger/v1/cluster.proto',
    'dledger/v1/monitor.proto',
  ],
  'grpc.health.v1.': ['grpc/health/v1/health.proto'],
  'grpc.reflection.v1.': ['grpc/reflection/v1/reflection.proto'],
  'grpc.reflection.v1alpha.': ['grpc/reflection/v1alpha/reflection.proto'],
}

const packages = new Map<string, PackageDefinition>()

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

/** The part of google.protobuf.DescriptorProto from which shapes are built. */
interface Descriptor {
  readonly name: string
  readonly field: readonly { name: string; number: number; label: string; type: string; typeName: string }[]
  readonly nestedType: readonly Descriptor[]
  readonly options: { readonly mapEntry: boolean } | null
}

/** The shape of a message type by its full name. */
export function shapeOf(typeName: string): MessageShape {
  const prefix = prefixOf(typeName)
  return shapeIn(prefix, descriptorOf(prefix, typeName))
}

function descriptorOf(prefix: string, typeName: string): Descriptor {
  const definitions = packageOf(prefix)
  const found = definitions[prefix + typeName] ?? definitions[typeName]
  if (found === undefined || !('format' in found))
    return broken('a message type is missing in the definition files', { typeName })
  return found.type as Descriptor
}

function shapeIn(prefix: string, descriptor: Descriptor): MessageShape {
  const fields = descriptor.field.map(({ name, number, label, type, typeName }): FieldShape => {
    const nested = descriptor.nestedType.find((one) => one.name === typeName)
    return {
      name,
      number,
      type: type.slice('TYPE_'.length).toLowerCase(),
      isRepeated: label === 'LABEL_REPEATED',
      isMap: nested?.options?.mapEntry === true,
      message:
        type === 'TYPE_MESSAGE' ? () => shapeIn(prefix, nested ?? descriptorOf(prefix, typeName)) : undefined,
    }
  })
  return { name: descriptor.name, fields }
}

/** The full names of all services that the definition files declare. */
export function serviceNames(): readonly string[] {
  return Object.keys(FILES).flatMap((prefix) =>
    Object.entries(packageOf(prefix)).flatMap(([name, definition]) => ('format' in definition ? [] : [name])),
  )
}

/** The codec of a message type by its full name, for example `apache.rocketmq.v2.SendMessageRequest`. */
export function codecOf<Message extends object>(typeName: string): MessageCodec<Message> {
  const found = packageOf(typeName)[typeName]
  if (found === undefined || !('serialize' in found) || typeof found.serialize !== 'function') {
    return broken('a message type is missing in the definition files', { typeName })
  }
  const { serialize, deserialize } = found as MessageTypeDefinition<object, Message>
  return guarded(typeName, serialize, deserialize)
}

/** The calls of a service by its full name, for example `dledger.v1.Admin`. */
export function callsOf(serviceName: string): Readonly<Record<string, CallDefinition>> {
  const found = packageOf(serviceName)[serviceName]
  if (found === undefined || 'format' in found) {
    return broken('a service is missing in the definition files', { serviceName })
  }
  const calls = Object.entries(found as ServiceDefinition)
  return Object.fromEntries(calls.map(([name, call]) => [name, definitionOf(call)]))
}

function definitionOf(call: MethodDefinition<object, object>): CallDefinition {
  return {
    path: call.path,
    requestStream: call.requestStream,
    responseStream: call.responseStream,
    request: guarded(`request of ${call.path}`, call.requestSerialize, call.requestDeserialize),
    response: guarded(`response of ${call.path}`, call.responseSerialize, call.responseDeserialize),
    requestShape: () => shapeIn(prefixOf(call.path.slice(1)), call.requestType.type as Descriptor),
    responseShape: () => shapeIn(prefixOf(call.path.slice(1)), call.responseType.type as Descriptor),
  }
}

function guarded<Message extends object>(
  what: string,
  serialize: (message: object) => Buffer,
  deserialize: (bytes: Buffer) => Message,
): MessageCodec<Message> {
  return {
    encode: serialize,
    decode(bytes) {
      try {
        // A plain Uint8Array can be decoded too, but its `bytes` fields are then copies.
        return deserialize(bytes as Buffer)
      } catch (cause) {
        throw new BrokerError('BAD_REQUEST', `the bytes are not a valid ${what}`, { cause })
      }
    },
  }
}

/**
 * The files that a service needs, each a serialized google.protobuf.FileDescriptorProto with the original field names.
 * The loader produces one for each package and omits their dependency lists.
 */
export function descriptorsOf(serviceName: string): readonly Uint8Array[] {
  const definitions = loadSync([...(FILES[prefixOf(serviceName)] ?? [])], { ...OPTIONS, keepCase: true })
  for (const definition of Object.values(definitions)) {
    if ('fileDescriptorProtos' in definition) {
      return (definition as MessageTypeDefinition<object, object>).fileDescriptorProtos
    }
  }
  return broken('the service has message definitions', { serviceName })
}

function prefixOf(name: string): string {
  const prefix = Object.keys(FILES).find((known) => name.startsWith(known))
  return prefix ?? broken('the name is missing in the definition files', { name })
}

function packageOf(name: string): PackageDefinition {
  const prefix = prefixOf(name)
  const loaded = packages.get(prefix) ?? loadSync([...(FILES[prefix] ?? [])], OPTIONS)
  packages.set(prefix, loaded)
  return loaded
}
