/** `acl set|delete|list|check`: the policy entries of users, in RocketMQ's notation. */
import { isIP } from 'node:net'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { displayResource, resourcesOf, storedResource } from '../../base/text/display-names.ts'
import { entryText } from '../../admin/access/access-admin.ts'
import { parseEntry } from '../../admin/access/access-changes.ts'
import { onMqtt, type Permission, permissionText } from '../../auth/permission.ts'
import { CLIENT_ID_VARIABLE } from '../../base/access/access.ts'
import { parseActions, parseSelector, selectorText } from '../../base/access/access-text.ts'
import { filterFault, nameFault, splitShare } from '../../base/mqtt/names.ts'
import type { UserPolicy } from '../../rpc/generated/access-types.ts'
import { callAccess, changeAccess, userName } from '../clients/access-client.ts'
import { asUsage, EXIT, UsageError } from '../../ops/exit-codes.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { policiesText } from '../output/access-tables.ts'
import { note, say } from '../output/terminal.ts'
import { type Explanation, explainWithOrigins } from './acl-explanation.ts'

const EXAMPLES = `Examples:
  dledger-cli acl set shop 'Topic:orders*' --actions Pub                  let a producer send
  dledger-cli acl set billing Topic:orders Group:billing --actions Sub    let a consumer receive
  dledger-cli acl set shop Topic:orders-audit --actions All --deny        a deny wins over any allow
  dledger-cli acl set ops Cluster --actions Get --source-ips 10.0.0.0/8   only from these addresses
  dledger-cli acl set fleet 'Mqtt:cars/\${clientId}/*' --actions Pub,Sub   give each MQTT client its own names
  dledger-cli acl check shop Topic:orders --action Pub                    explain a decision
`
const RESOURCES_HELP =
  'TYPE:NAME, TYPE:PREFIX*, TYPE:* or *, where TYPE is Topic, Group, Ledger, Mqtt, Namespace or Cluster'
const CHECKED_RESOURCES = 'Topic:NAME, Group:NAME, Ledger:NAME, Mqtt:FILTER or Cluster'
const MQTT_TYPE = /^mqtt:/i

interface DecisionOptions extends CommonOptions {
  readonly decision?: string
  readonly deny?: true
}

interface SetOptions extends DecisionOptions {
  readonly actions: readonly string[]
  readonly sourceIps?: readonly string[]
}

interface CheckOptions extends CommonOptions {
  readonly action: string
  readonly sourceIp?: string
  readonly clientId?: string
}

/** Adds the command with its verbs. */
export function addAclCommand(program: Command): void {
  const acl = program.command('acl').description('manage what users may do')
  acl.addHelpText('before', EXAMPLES)
  const verb = (name: string, description: string): Command =>
    withCommonOptions(acl.command(name)).description(description).argument('<USER>', 'user name', userName)
  withDecision(
    verb('set', 'add policy entries; each replaces the entry with the same resource and decision'),
    'whether the entries allow or deny (default: Allow)',
  )
    .argument('<RESOURCE...>', RESOURCES_HELP, commaList)
    .requiredOption(
      '-a, --actions <ACTION,...>',
      'Pub, Sub, Create, AutoCreate, Update, Delete, Get, List, All, or Backup, which All does not grant',
      commaList,
    )
    .option('--source-ips <CIDR,...>', 'apply only to clients at these addresses (default: any)', commaList)
    .action(set)
  withDecision(
    verb('delete', 'delete policy entries'),
    'delete only entries with this decision (default: both)',
  )
    .argument('<RESOURCE...>', 'resources as "acl list" shows them', commaList)
    .action(remove)
  withCommonOptions(acl.command('list'))
    .description('list the policy entries of one user or of all')
    .argument('[USER]', 'user name', userName)
    .action(list)
  verb('check', 'explain whether a user may perform an action; exits with 1 if not')
    .argument('<RESOURCE>', CHECKED_RESOURCES)
    .requiredOption('-a, --action <ACTION>', 'Pub, Sub, Create, Update, Delete, Get or List')
    .option('--source-ip <ADDRESS>', 'IP address of the client', ipAddress)
    .option('--client-id <ID>', 'id of the MQTT client')
    .action(check)
}

function withDecision(command: Command, help: string): Command {
  return command
    .addOption(new Option('--decision <DECISION>', help).choices(['Allow', 'Deny']))
    .addOption(new Option('--deny', 'the same as --decision Deny').conflicts('decision'))
}

/** Repeats accumulate. An empty item is an error, so that an unset shell variable cannot widen an entry. */
function commaList(text: string, previous: readonly string[] | undefined): readonly string[] {
  const items = text.split(',').map((item) => item.trim())
  if (items.includes('')) throw new InvalidArgumentError('give a comma-separated list without empty items.')
  return [...(previous ?? []), ...items]
}

function ipAddress(text: string): string {
  if (isIP(text) === 0) throw new InvalidArgumentError('give an IP address, such as 10.0.0.7.')
  return text
}

function decisionOf({ deny, decision = '' }: DecisionOptions): string {
  return deny === true ? 'Deny' : decision
}

async function set(user: string, resources: readonly string[], options: SetOptions): Promise<void> {
  const { actions, sourceIps = [] } = options
  const entries = resources
    .flatMap(resourcesOf)
    .map((resource) =>
      entryText(asUsage(() => parseEntry({ resource, actions, sourceIps, decision: decisionOf(options) }))),
    )
  const before = await callAccess(options, 'GetUser', { name: user, withAutoCreate: true })
  const result = await changeAccess(options, 'SetPolicy', { user, entries })
  const replaced = before.entries.filter((old) =>
    entries.some(({ resource, decision }) => resource === old.resource && decision === old.decision),
  )
  if (before.user?.type === 'Super')
    note(`warning: "${user}" is a super user, so its entries have no effect.`)
  if (options.json === true) return say(JSON.stringify({ user, entries, replaced, ...result }))
  say(policiesText([{ user, entries }]))
  if (replaced.length > 0) say(`\nReplaced:\n${policiesText([{ user, entries: replaced }])}`)
}

async function remove(user: string, given: readonly string[], options: DecisionOptions): Promise<void> {
  const forms = given.map((typed) =>
    resourcesOf(typed).map((one) => selectorText(asUsage(() => parseSelector(one)))),
  )
  const entries = forms.some(({ length }) => length > 1)
    ? (await callAccess(options, 'GetUser', { name: user, withAutoCreate: true })).entries
    : []
  const exists = (resource: string): boolean =>
    entries.some((one) => one.resource === resource && one.decision === (decisionOf(options) || one.decision))
  // The user may have only one of the two entries for a display name.
  const resources = forms.flatMap((all) => (all.some(exists) ? all.filter(exists) : all))
  const result = await changeAccess(options, 'DeletePolicy', {
    user,
    resources,
    decision: decisionOf(options),
  })
  if (options.json === true) return say(JSON.stringify({ user, deleted: resources, ...result }))
  say(`Deleted the entries of user "${user}" for ${resources.map(displayResource).join(', ')}.`)
}

async function list(user: string | undefined, options: CommonOptions): Promise<void> {
  const policies: UserPolicy[] = []
  for (let more = true; more;) {
    const page = await callAccess(options, 'ListPolicies', {
      user: user ?? '',
      after: policies.at(-1)?.user ?? '',
    })
    policies.push(...page.policies)
    more = page.more
  }
  say(options.json === true ? JSON.stringify({ policies }) : policiesText(policies))
}

async function check(user: string, resource: string, options: CheckOptions): Promise<void> {
  const permission = asUsage(() => permissionOf(storedResource(resource), options))
  const detail = await callAccess(options, 'GetUser', { name: user, withAutoCreate: true })
  const usesClientId = detail.entries.some((entry) => entry.resource.includes(CLIENT_ID_VARIABLE))
  if (permission.resource.type === 'Mqtt' && usesClientId && options.clientId === undefined)
    throw new UsageError(
      `an entry of this user has ${CLIENT_ID_VARIABLE}: give the client's id with --client-id`,
    )
  const explain = (asked: Permission): Promise<Explanation> =>
    explainWithOrigins(
      detail,
      asked,
      options.sourceIp,
      async (originsOf) => (await callAccess(options, 'GetUser', { name: user, originsOf })).origins,
    )
  const stored = await explain(permission)
  const literal =
    resourcesOf(resource).length > 1 ? await explain(asUsage(() => permissionOf(resource, options))) : stored
  // MQTT does not escape its names. An entry for the name as typed decides, even without the escaped entry beside it.
  const isOnlyForMqtt =
    literal.allowed !== stored.allowed &&
    literal.entries.some((entry) => storedResource(entry.resource) !== entry.resource)
  if (isOnlyForMqtt)
    note(`warning: this answer is for MQTT. Other protocols are ${stored.allowed ? 'allowed' : 'denied'}.`)
  const { allowed, reason, entries } = isOnlyForMqtt ? literal : stored
  if (!allowed) process.exitCode = EXIT.failed
  if (options.json === true) return say(JSON.stringify({ allowed, reason, entries }))
  say(`${permissionText(permission)} is ${allowed ? 'allowed' : 'denied'} for "${user}": ${reason}.`)
  if (entries.length > 0) say(`\n${policiesText([{ user, entries }])}`)
}

function permissionOf(resource: string, { action, clientId = '' }: CheckOptions): Permission {
  const actions = parseActions([action])
  if (actions.length > 1) throw new UsageError('check one action at a time')
  if (MQTT_TYPE.test(resource)) {
    const filter = resource.replace(MQTT_TYPE, '')
    if (splitShare(filter).share !== '')
      throw new UsageError('check the filter of a shared subscription, and then Group:NAME')
    if (filter.endsWith('*')) throw new UsageError('check an MQTT name or filter, such as Mqtt:sensors/#')
    const fault = actions.includes('Pub') ? nameFault(filter, true) : filterFault(filter)
    if (fault !== undefined) throw new UsageError(fault)
    return onMqtt(filter, clientId, ...actions)
  }
  const { type, pattern, name } = parseSelector(resource)
  if (type === 'Cluster' && pattern === 'Any') return { actions, resource: { type, name: undefined } }
  if (
    type === 'Any' ||
    type === 'Namespace' ||
    type === 'Cluster' ||
    type === 'Mqtt' ||
    pattern === 'Prefixed'
  ) {
    throw new UsageError(`check one resource: ${CHECKED_RESOURCES}`)
  }
  return { actions, resource: { type, name: pattern === 'Any' ? undefined : name } }
}
