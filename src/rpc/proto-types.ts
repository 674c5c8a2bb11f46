/**
 * Creates the protobufjs type of a message at its first use. The definitions are part of the code, because parsing the
 * .proto files and creating all their types would take a fifth of a start.
 */
import protobuf from 'protobufjs8/light.js'
import { broken } from '../base/assert.ts'
import { SERVICE_DEFINITIONS, TYPE_DEFINITIONS } from './generated/definitions.ts'
import { nameOneofs } from './named-oneofs.ts'
import { keepLastValues } from './unmerged-fields.ts'

/** A type, and the full names of the top-level types to which it refers. */
type TypeDefinition = readonly [type: ShortType, ...uses: string[]]

/** A message or enum in the JSON format of protobufjs, but with shorter fields and without the oneofs of `optional`. */
interface ShortType {
  readonly fields?: Readonly<Record<string, readonly [type: string, id: number, rest?: 'optional' | object]>>
  readonly oneofs?: Readonly<Record<string, protobuf.IOneOf>>
  readonly nested?: Readonly<Record<string, ShortType>>
}

/** The calls of a service by name, with the full names of their messages. */
export type ServiceDefinition = Readonly<
  Record<
    string,
    {
      readonly request: string
      readonly response: string
      readonly requestStream?: true
      readonly responseStream?: true
    }
  >
>

/**
 * A field that is set is written even if it has its default, because the identity of a message is a hash of its bytes,
 * and a retry must be recognized across an upgrade. Text that is not UTF-8 is decoded, because it is stored as it came.
 */
export const FEATURES = { field_presence: 'EXPLICIT', utf8_validation: 'NONE' }

const root = new protobuf.Root()
/** By full name. Rule: the types to which a created type refers are created too. */
const created = new Map<string, protobuf.ReflectionObject | null>()

/** The type of a top-level message by its full name. */
export function typeOf(typeName: string): protobuf.Type {
  if (!created.has(typeName)) {
    const added = add(typeName)
    root.resolveAll()
    for (const type of added) {
      keepLastValues(type)
      nameOneofs(type)
    }
  }
  const type = created.get(typeName)
  return type instanceof protobuf.Type ? type : broken('the type is a message', { typeName })
}

/** Throws unless the type is defined, without creating it. */
export function checkTypeName(typeName: string): void {
  textOf(typeName)
}

export function serviceOf(serviceName: string): ServiceDefinition {
  const text = SERVICE_DEFINITIONS[serviceName]
  if (text === undefined) broken('a service is missing in the definition files', { serviceName })
  return JSON.parse(text) as ServiceDefinition
}

/** The full names of all services that the definition files declare. */
export function serviceNames(): readonly string[] {
  return Object.keys(SERVICE_DEFINITIONS)
}

/** Adds a type and those that it uses to the root, and returns the new messages. */
function add(typeName: string): protobuf.Type[] {
  if (created.has(typeName)) return []
  const [definition, ...uses] = JSON.parse(textOf(typeName)) as TypeDefinition
  const dot = typeName.lastIndexOf('.')
  const name = typeName.slice(dot + 1)
  const type = root
    .define(typeName.slice(0, dot))
    .addJSON({ [name]: expanded(definition) })
    .get(name)
  created.set(typeName, type)
  return [...(type instanceof protobuf.Type ? [type] : []), ...uses.flatMap(add)]
}

function expanded(short: ShortType): protobuf.AnyNestedObject {
  if (short.fields === undefined) return short
  const fields: Record<string, protobuf.IField> = {}
  const oneofs = { ...short.oneofs }
  for (const [name, [type, id, rest]] of Object.entries(short.fields)) {
    fields[name] = { type, id, ...(rest === 'optional' ? { options: { proto3_optional: true } } : rest) }
    if (rest === 'optional') oneofs[`_${name}`] = { oneof: [name] }
  }
  const nested = Object.entries(short.nested ?? {}).map(([name, type]) => [name, expanded(type)] as const)
  return { ...short, options: { features: FEATURES }, fields, oneofs, nested: Object.fromEntries(nested) }
}

function textOf(typeName: string): string {
  return (
    TYPE_DEFINITIONS[typeName] ?? broken('a message type is missing in the definition files', { typeName })
  )
}
