/** Renders the `dledger.v1` tables of the manual from the declarations of the methods and from their .proto files. */
import { readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import protobuf from 'protobufjs8'
import type { Permission } from '../../../src/auth/permission.ts'
import { encodeTransactionId } from '../../../src/broker/machine/index.ts'
import type { TransactionId } from '../../../src/broker/machine/transaction/transaction-id.ts'
import type { Declaration } from '../../../src/core/admin-method.ts'
import { PROTO_FOLDER } from '../../../src/rpc/proto-files.ts'
import { type CallDefinition, callsOf } from '../../../src/rpc/protos.ts'
import { ADMIN_SERVICES, TOPIC_ID } from '../../support/admin-services.ts'
import { table } from '../../support/source/generated-tables.ts'

type Declared = Declaration<object, object>

const START = '<!-- Generated from the declarations of the methods by `npm run generate`. -->'
const END = '<!-- End of the generated part. -->'

/** The function that brings each page up to date, by its path. */
export const PAGES = {
  'docs/reference/permissions.md': (page: string) => withPart(page, permissionTables()),
  'docs/reference/api.md': (page: string) => withPart(page, apiTables()),
}

function withPart(page: string, sections: readonly string[]): string {
  const [start, end] = [page.indexOf(START), page.indexOf(END)]
  if (start < 0 || end < start) throw new Error('the page lacks the markers of its generated part')
  return [page.slice(0, start) + START, ...sections, page.slice(end)].join('\n\n')
}

/** One row for each requirement, and then the notes of the methods. */
function permissionTables(): string[] {
  const methods = ADMIN_SERVICES.flatMap(({ name: service, methods }) =>
    Object.entries(callsOf(service)).map(([name, call]) => {
      const method = methods[name] as Declared
      return {
        name: `\`${service.replace('dledger.v1.', '')}/${name}\``,
        mark: method.audit === null ? '' : ' ●',
        needs: requirements(call, method).join(' '),
        note: method.note ?? '',
      }
    }),
  )
  const rows = joinedByKey(methods.map(({ needs, name, mark }) => [needs, name + mark]))
  const notes = joinedByKey(methods.filter(({ note }) => note !== '').map(({ note, name }) => [note, name]))
  return [
    table(
      ['Requires', 'Methods'],
      rows.sort(([a], [b]) => a.localeCompare(b, 'en')),
    ),
    notes.map(([note, names]) => `- ${names}: ${note}`).join('\n'),
  ]
}

/** Each distinct key with the list of its values, in the order of first appearance. */
function joinedByKey(pairs: readonly (readonly [string, string])[]): [string, string][] {
  const values = new Map<string, string[]>()
  for (const [key, value] of pairs) values.set(key, [...(values.get(key) ?? []), value])
  return [...values].map(([key, list]) => [key, list.join(', ')])
}

/** Runs the rule on a request whose strings are their field names, then without each string and with each flag. */
function requirements(call: CallDefinition, { requires, limits }: Declared): string[] {
  if (requires === 'superUser') return ['Super user.']
  const { fields } = call.requestShape()
  const strings = fields.filter(({ type, isMap }) => type === 'string' && !isMap)
  const full = {
    ...Object.fromEntries(strings.map(({ name, isRepeated }) => [name, isRepeated ? [name] : name])),
    transactionId: encodeTransactionId({ topicId: TOPIC_ID, transaction: 1 } as TransactionId),
    ...(limits === 'undecoded' && { entries: [Buffer.from('entry')] }),
  }
  const needs = (changes: object): readonly Permission[] => {
    const bytes = call.request.encode({ ...full, ...changes })
    return requires(limits === 'undecoded' ? bytes : call.request.decode(bytes))
  }
  const usual = permissionsText(needs({}))
  const variants = [
    ...strings
      .filter(({ name, isRepeated }) => !isRepeated && name !== 'transactionId')
      .map(({ name }) => [`Without \`${name}\``, needs({ [name]: '' })] as const),
    ...fields
      .filter(({ type }) => type === 'bool')
      .map(({ name }) => [`With \`${name}\``, needs({ [name]: true })] as const),
  ]
  const others = variants.filter(
    ([, needed]) => permissionsText(needed) !== usual && needed.every(({ resource }) => resource.name !== ''),
  )
  return [`${usual}.`, ...others.map(([condition, needed]) => `${condition}: ${permissionsText(needed)}.`)]
}

function permissionsText(permissions: readonly Permission[]): string {
  const texts = permissions.map((one) => `${one.actions.join('/')} on ${resourceText(one)}`)
  return new Intl.ListFormat('en-GB').format(texts)
}

function resourceText({ resource: { type, name, isSome }, isLookedUp }: Permission): string {
  const kind = type.toLowerCase()
  if (isLookedUp === true) return `the ${kind} of the id`
  if (name === `${kind}s`) return `each ${kind}`
  if (type === 'Cluster' || name === kind || name === 'name') return `the ${kind}`
  return name === undefined ? `${isSome ? 'any' : 'every'} ${kind}` : `the ${kind} in \`${name}\``
}

function apiTables(): string[] {
  const root = new protobuf.Root()
  root.resolvePath = (_origin, target) => join(PROTO_FOLDER, target)
  const files = readdirSync(join(PROTO_FOLDER, 'dledger/v1')).map((file) => `dledger/v1/${file}`)
  root.loadSync(files, { keepCase: true }).resolveAll()
  const rows = ADMIN_SERVICES.flatMap(({ name, methods }) => {
    const service = root.lookupService(name)
    const link = `[${service.name}](../../proto/dledger/v1/${basename(service.filename ?? '')})`
    const byTarget = joinedByKey(
      service.methodsArray.map((call) => {
        const { target, merge } = methods[call.name] as Declared
        return [`${target}${merge === null ? '' : ', merged'}`, `\`${call.name}\``]
      }),
    )
    return byTarget.map(([target, names], index) => [index === 0 ? link : '', names, target])
  })
  return [table(['Service', 'Methods', 'Target'], rows)]
}
