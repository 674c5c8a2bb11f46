/** Generates src/rpc/generated/definitions.ts from proto/. Run it with `npm run generate`. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import protobuf from 'protobufjs8'

const PROTO_FOLDER = fileURLToPath(new URL('../proto', import.meta.url))

/** Returns the text of the module. Each message, enum and service has one line, which keeps diffs small. */
export function definitionsModule() {
  const root = new protobuf.Root()
  root.resolvePath = (_origin, target) => join(PROTO_FOLDER, target)
  const files = readdirSync(PROTO_FOLDER, { recursive: true }).filter((file) => file.endsWith('.proto'))
  const declared = declarationsIn(root.loadSync(files.toSorted((a, b) => (a < b ? -1 : 1))).resolveAll())
  const services = declared.filter((one) => one instanceof protobuf.Service)
  const types = declared.filter((one) => !services.includes(one))
  return `/**
 * @generated from proto/ by scripts/proto-definitions.mjs. Do not edit; run \`npm run generate\`.
 */

/** By full name, the JSON text of each top-level message and enum: see \`TypeDefinition\`. */
export const TYPE_DEFINITIONS: Readonly<Record<string, string>> = {
${lines(types, (type) => [shortened(type.toJSON()), ...new Set(usedBy(type))])}
}

/** By full name, the JSON text of each service: see \`ServiceDefinition\`. */
export const SERVICE_DEFINITIONS: Readonly<Record<string, string>> = {
${lines(services, ({ methodsArray }) => Object.fromEntries(methodsArray.map((call) => [call.name, callOf(call)])))}
}
`
}

/** In a template literal, the bundler does not escape the quotes. */
function lines(declared, definitionOf) {
  return declared.map((one) => `  '${nameOf(one)}': \`${JSON.stringify(definitionOf(one))}\`,`).join('\n')
}

/** Converts the JSON format of protobufjs to `ShortType`, which takes half the space. */
function shortened({ fields, oneofs = {}, nested, ...rest }) {
  const declared = Object.entries(oneofs).filter(([, { oneof }]) => !isOptional(fields[oneof[0]]))
  return {
    ...rest,
    fields: fields && mapValues(fields, shortField),
    oneofs: declared.length > 0 ? Object.fromEntries(declared) : undefined,
    nested: nested && mapValues(nested, shortened),
  }
}

/** The codecs do not use the name that a field has in its .proto file. */
function shortField({ type, id, protoName: _protoName, ...rest }) {
  if (isOptional(rest)) return [type, id, 'optional']
  return Object.keys(rest).length === 0 ? [type, id] : [type, id, rest]
}

function isOptional({ options }) {
  return options?.proto3_optional === true
}

function mapValues(object, convert) {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, convert(value)]))
}

function declarationsIn(namespace) {
  return namespace.nestedArray.flatMap((child) => (isPackage(child) ? declarationsIn(child) : child))
}

/** The top-level types to which the fields of `type` and of its nested messages refer. */
function usedBy({ fieldsArray = [], nestedArray = [] }) {
  const used = fieldsArray.flatMap(({ resolvedType }) =>
    resolvedType ? nameOf(outermost(resolvedType)) : [],
  )
  return [...used, ...nestedArray.flatMap(usedBy)]
}

function callOf({ resolvedRequestType, resolvedResponseType, requestStream, responseStream }) {
  return {
    request: nameOf(resolvedRequestType),
    response: nameOf(resolvedResponseType),
    requestStream,
    responseStream,
  }
}

function outermost(type) {
  return isPackage(type.parent) ? type : outermost(type.parent)
}

function isPackage(object) {
  return object.constructor === protobuf.Namespace
}

function nameOf({ fullName }) {
  return fullName.slice(1)
}
