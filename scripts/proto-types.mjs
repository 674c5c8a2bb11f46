/**
 * Generates src/rpc/generated/ from proto/: the types of messages as src/rpc/protos.ts decodes them, a table of calls
 * for each service, and enum constants. Run it with `npm run generate`.
 *
 * proto-loader-gen-types does not fit: it writes one file per message with separate input and output types, mutable
 * fields, service types bound to @grpc/grpc-js, and closed enum types. Here messages are readonly, `Draft` derives the
 * input type, services are independent of the transport, and an enum field is a `number`, since proto3 enums are open.
 */
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import protobuf from 'protobufjs8'

const PROTO_FOLDER = fileURLToPath(new URL('../proto', import.meta.url))

/** The module for each .proto file. */
const TYPE_MODULES = {
  'apache/rocketmq/v2/definition.proto': 'apache-definition.ts',
  'apache/rocketmq/v2/service.proto': 'apache-service.ts',
  'apache/rocketmq/v2/admin.proto': 'apache-admin-types.ts',
  'dledger/v1/access.proto': 'access-types.ts',
  'dledger/v1/admin.proto': 'admin-types.ts',
  'dledger/v1/calls.proto': 'calls-types.ts',
  'dledger/v1/clients.proto': 'clients-types.ts',
  'dledger/v1/cluster.proto': 'cluster-types.ts',
  'dledger/v1/ledger.proto': 'ledger-types.ts',
  'dledger/v1/members.proto': 'members-types.ts',
  'dledger/v1/monitor.proto': 'monitor-types.ts',
  'dledger/v1/amqp.proto': 'amqp-types.ts',
  'dledger/v1/mqtt.proto': 'mqtt-types.ts',
  'dledger/v1/namesrv.proto': 'namesrv-types.ts',
  'dledger/v1/query.proto': 'query-types.ts',
  'dledger/v1/quotas.proto': 'quotas-types.ts',
  'dledger/v1/settings.proto': 'settings-types.ts',
  'dledger/v1/snapshots.proto': 'snapshot-types.ts',
  'dledger/v1/storage.proto': 'storage-types.ts',
  'dledger/v1/transactions.proto': 'transactions-types.ts',
}

/** The module for google.protobuf.Duration and Timestamp, which protobufjs has built in. */
const WELL_KNOWN_MODULE = 'apache-definition.ts'

/** The module for the enums of each package. Enums are values, so they stay out of the type-only modules. */
const ENUM_MODULES = { 'apache.rocketmq.v2': 'apache-enums.ts', 'dledger.v1': 'dledger-enums.ts' }

/** TypeScript names that differ from the name in the .proto file. */
const RENAMED = {
  '.apache.rocketmq.v2.Admin': 'ApacheAdmin',
  '.apache.rocketmq.v2.GetProxyRuntimeStatsResponse': 'ProxyRuntimeStats',
  '.dledger.v1.Retention': 'RetentionMessage',
  '.dledger.v1.Snapshots': 'Snapshot',
}

/** The scalar types that do not decode to `number`. */
const SCALARS = { string: 'string', bool: 'boolean', bytes: 'Uint8Array' }

/** Returns the text of each generated module by file name. */
export function protoModules() {
  const root = new protobuf.Root()
  root.resolvePath = (_origin, target) => join(PROTO_FOLDER, target)
  root.loadSync(Object.keys(TYPE_MODULES), { keepCase: false, alternateCommentMode: true }).resolveAll()
  const all = definitionsIn(root)
  const types = Object.entries(TYPE_MODULES).map(([source, module]) => {
    const own = all.filter((each) => !(each instanceof protobuf.Enum) && moduleOf(each) === module)
    const declarations = own.map((each) => (each instanceof protobuf.Type ? message(each) : service(each)))
    return [module, moduleText(`proto/${source}`, [imports(module, own), ...declarations])]
  })
  const enums = Object.entries(ENUM_MODULES).map(([name, module]) => {
    const own = definitionsIn(root.lookup(name)).filter((each) => each instanceof protobuf.Enum)
    return [module, moduleText(`proto/${name.replaceAll('.', '/')}/`, own.map(enumeration))]
  })
  return new Map([...types, ...enums])
}

/** The messages, enums and services below a namespace, nested ones included. */
function definitionsIn(namespace) {
  const kinds = [protobuf.Type, protobuf.Enum, protobuf.Service]
  return (namespace.nestedArray ?? []).flatMap((each) => [
    ...(kinds.some((kind) => each instanceof kind) ? [each] : []),
    ...definitionsIn(each),
  ])
}

function moduleOf(definition) {
  if (definition.fullName.startsWith('.google.protobuf.')) return WELL_KNOWN_MODULE
  const source = Object.keys(TYPE_MODULES).find((each) => join(PROTO_FOLDER, each) === definition.filename)
  if (source === undefined) throw new Error(`add ${definition.filename} to TYPE_MODULES`)
  return TYPE_MODULES[source]
}

function nameOf(definition) {
  return RENAMED[definition.fullName] ?? definition.name
}

function moduleText(source, blocks) {
  const header = `/**\n * @generated from ${source} by scripts/proto-types.mjs. Do not edit; run \`npm run generate\`.\n */`
  return `${[header, ...blocks].filter((block) => block !== '').join('\n\n')}\n`
}

function imports(module, definitions) {
  const used = definitions
    .flatMap((each) =>
      each instanceof protobuf.Type
        ? each.fieldsArray.map((field) => field.resolvedType)
        : each.methodsArray.flatMap((method) => [method.resolvedRequestType, method.resolvedResponseType]),
    )
    .filter((each) => each instanceof protobuf.Type && moduleOf(each) !== module)
  return [...new Set(used.map(moduleOf))]
    .map((from) => {
      const names = new Set(used.filter((each) => moduleOf(each) === from).map(nameOf))
      return `import type ${block([...names].sort((a, b) => (a < b ? -1 : 1)).map((name) => `${name},`))} from './${from}'`
    })
    .join('\n')
}

function message(type) {
  const head = documented(type.comment, 'export')
  if (type.fieldsArray.length === 0) return `${head} type ${nameOf(type)} = Readonly<Record<string, never>>`
  const members = type.fieldsArray.flatMap((field) => {
    const opensOneof = field.partOf?.fieldsArray[0] === field && !field.options?.proto3_optional
    return opensOneof ? [discriminator(field.partOf), property(field)] : [property(field)]
  })
  return `${head} interface ${nameOf(type)} ${block(members)}`
}

function discriminator(oneof) {
  const names = oneof.fieldsArray.map((field) => `'${field.name}'`).join(' | ')
  return documented(
    oneof.comment ?? 'The field of the oneof that is set.',
    `readonly ${oneof.name}?: ${names}`,
  )
}

function property(field) {
  const target = field.resolvedType
  const note = target instanceof protobuf.Enum ? `Enum \`${enumNameOf(target)}\`.` : null
  const comment = [field.comment, note].filter(Boolean).join('\n')
  return documented(comment, `readonly ${field.name}${field.partOf ? '?' : ''}: ${typeOf(field)}`)
}

function typeOf(field) {
  const isMessage = field.resolvedType instanceof protobuf.Type
  const value = isMessage ? nameOf(field.resolvedType) : (SCALARS[field.type] ?? 'number')
  if (field.map) return `Readonly<Record<string, ${value}>>`
  if (field.repeated) return `readonly ${value}[]`
  return isMessage && !field.partOf ? `${value} | null` : value
}

function service(definition) {
  const calls = definition.methodsArray.map((method) => {
    const [request, response] = [method.resolvedRequestType, method.resolvedResponseType].map(nameOf)
    const call = `readonly ${method.name}: { readonly request: ${request}; readonly response: ${response} }`
    return documented(method.comment, call)
  })
  return documented(definition.comment, `export type ${nameOf(definition)}Calls = ${block(calls)}`)
}

function enumeration(definition) {
  const values = Object.entries(definition.values).map(([name, value]) =>
    documented(definition.comments[name], `${name}: ${value},`),
  )
  return documented(definition.comment, `export const ${enumNameOf(definition)} = ${block(values)} as const`)
}

/** A nested enum takes its message's name as a prefix, because a package's enums share one module. */
function enumNameOf(definition) {
  return (definition.parent instanceof protobuf.Type ? nameOf(definition.parent) : '') + nameOf(definition)
}

function block(members) {
  return `{\n${members.join('\n').replaceAll(/^/gm, '  ')}\n}`
}

function documented(comment, code) {
  if (!comment) return code
  const lines = comment.replaceAll('*/', '*\\/').split('\n')
  if (lines.length === 1) return `/** ${lines[0]} */\n${code}`
  return ['/**', ...lines.map((line) => ` * ${line}`.trimEnd()), ' */', code].join('\n')
}
