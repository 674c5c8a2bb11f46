/**
 * Translates between an account of RocketMQ's ACL 1.0 (`plain_acl.yml`) and a user with its policy. The user never gets
 * more than the account had.
 *
 * In ACL 1.0 a listed name replaces the default permission, whereas here any Deny wins. A listed name therefore becomes an
 * Allow of what it has and a Deny of the rest.
 */
import { z } from 'zod'
import type { UserType } from '../../base/access/access.ts'
import { secretFault, selectorFault, userNameFault } from '../../base/access/access-limits.ts'
import { BrokerError } from '../../base/errors.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../../broker/api/catalog.ts'
import type { AclEntry } from '../../rpc/generated/access-types.ts'
import { parseSettings } from './parse-shape.ts'

/** In ACL 1.0 a send creates its topic and a consumer its group. Only an administrator creates one explicitly. */
const SENDS = ['Pub', 'AutoCreate']
const READS = ['Sub', 'Get']
/** PUB on a group permits nothing in ACL 1.0. Here it would permit sends to the group's dead letters. */
const ACTIONS = { Topic: [...SENDS, ...READS], Group: [...READS, 'AutoCreate'] }
const MANAGES = ['Create', 'Update', 'Delete', 'List']

/** YAML reads the secret of RocketMQ's own sample as a number. */
const TEXT = z.union([z.string(), z.int().transform(String)])
const ACCOUNT = z.object({
  accessKey: TEXT,
  secretKey: TEXT.nullish(),
  whiteRemoteAddress: TEXT.nullish(),
  admin: z.union([z.boolean(), z.stringbool()]).nullish(),
  defaultTopicPerm: z.string().nullish(),
  defaultGroupPerm: z.string().nullish(),
  topicPerms: z.array(z.string()).nullish(),
  groupPerms: z.array(z.string()).nullish(),
})

export type PlainAccount = z.output<typeof ACCOUNT>
type Kind = keyof typeof ACTIONS

export interface AccountUser {
  readonly name: string
  readonly type: UserType
  /** `undefined` if the account names none. */
  readonly secretKey: string | undefined
  readonly entries: readonly AclEntry[]
  /** What the account had and the user lacks, as sentences without secrets. */
  readonly unsupported: readonly string[]
}

/** Takes one element of `accounts`. Throws BAD_REQUEST, which never quotes a secret. */
export function parsePlainAccount(value: unknown): AccountUser {
  const account = parseSettings(ACCOUNT, value, 'the account', 'refuse')
  const secretKey = account.secretKey ?? undefined
  const fault =
    userNameFault(account.accessKey) ?? (secretKey === undefined ? undefined : secretFault(secretKey))
  if (fault !== undefined) throw new BrokerError('BAD_REQUEST', fault)
  const unsupported: string[] = []
  if (account.whiteRemoteAddress?.trim())
    unsupported.push('whiteRemoteAddress is not supported: every request must be signed')
  const listed = listedActions(account, unsupported)
  // RocketMQ exempts an administrator from its default permissions only if it lists no names.
  const isSuper = account.admin === true && !account.topicPerms?.length && !account.groupPerms?.length
  const defaults = {
    Topic: actionsOf('Topic', account.defaultTopicPerm),
    Group: actionsOf('Group', account.defaultGroupPerm),
  }
  const manages = account.admin === true && !isSuper ? MANAGES : []
  const entries = [
    ...(manages.length > 0 ? [entry('Cluster:*', ['Get', 'List'], 'Allow')] : []),
    ...(['Topic', 'Group'] as const).flatMap((kind) => [
      entry(`${kind}:*`, [...defaults[kind], ...manages], 'Allow'),
      ...[...listed[kind]].flatMap(([name, actions]) => exactly(kind, name, actions)),
    ]),
    ...deadLetterDenials(defaults, listed, unsupported),
  ].filter(({ actions }) => actions.length > 0)
  return {
    name: account.accessKey,
    type: isSuper ? 'Super' : 'Normal',
    secretKey,
    // An administrator has Create, which a listed name must not restrict.
    entries: account.admin === true ? withoutAutoCreate(entries) : entries,
    unsupported,
  }
}

/** The policy for a broker group or a client that does not know `AutoCreate`. */
export function withoutAutoCreate(entries: readonly AclEntry[]): AclEntry[] {
  return entries
    .map((one) => ({ ...one, actions: one.actions.filter((action) => action !== 'AutoCreate') }))
    .filter(({ actions }) => actions.length > 0)
}

/** The account that shows a user, without its secret. Entries that ACL 1.0 cannot express are left out. */
export function plainAccountOf(name: string, type: string, entries: readonly AclEntry[]): PlainAccount {
  const held = (resource: string, decision: string): readonly string[] =>
    entries.find((one) => one.resource === resource && one.decision === decision)?.actions ?? []
  const permission = (...resources: string[]): string => {
    const has = (action: string, decision: string): boolean =>
      resources.some((one) => held(one, decision).some((word) => word === action || word === 'All'))
    const words = ['Pub', 'Sub'].filter((action) => has(action, 'Allow') && !has(action, 'Deny'))
    return words.join('|').toUpperCase() || 'DENY'
  }
  const listed = (kind: Kind): string[] =>
    [...new Set(entries.map(({ resource }) => resource))]
      .filter((resource) => resource.startsWith(`${kind}:`) && !resource.endsWith('*'))
      .map((resource) => `${resource.slice(kind.length + 1)}=${permission(resource, `${kind}:*`, '*')}`)
  return {
    accessKey: name,
    admin:
      type === 'Super' ||
      MANAGES.every(
        (action) => held('Topic:*', 'Allow').includes(action) || held('Topic:*', 'Allow').includes('All'),
      ),
    defaultTopicPerm: permission('Topic:*', '*'),
    defaultGroupPerm: permission('Group:*', '*'),
    topicPerms: listed('Topic'),
    groupPerms: listed('Group'),
  }
}

type Listed = Record<Kind, Map<string, readonly string[]>>

/** As in RocketMQ, the last mention of a name counts, and the topic `%RETRY%g` is the group `g`. */
function listedActions({ groupPerms, topicPerms }: PlainAccount, unsupported: string[]): Listed {
  const listed: Listed = { Topic: new Map(), Group: new Map() }
  for (const item of [...(groupPerms ?? []).map((one) => RETRY_PREFIX + one.trim()), ...(topicPerms ?? [])]) {
    const [topic = '', permission, ...rest] = item.split('=').map((part) => part.trim())
    if (permission === undefined || rest.length > 0)
      throw new BrokerError('BAD_REQUEST', 'an item of topicPerms or groupPerms has the form NAME=PERMISSION')
    const kind = topic.startsWith(RETRY_PREFIX) ? 'Group' : 'Topic'
    const name = kind === 'Group' ? topic.slice(RETRY_PREFIX.length) : topic
    // ACL 1.0 has no patterns, so `orders*` matched nothing and must not become a prefix.
    if (selectorFault({ type: kind, pattern: 'Literal', name }) === undefined)
      listed[kind].set(name, actionsOf(kind, permission))
    else unsupported.push(`${JSON.stringify(name.slice(0, 80))} is not the name of a ${kind.toLowerCase()}`)
  }
  return listed
}

/** As in RocketMQ, an absent or unknown word is DENY. */
function actionsOf(kind: Kind, permission: string | null | undefined): readonly string[] {
  const word = permission?.trim()
  if (word === 'PUB|SUB' || word === 'SUB|PUB') return ACTIONS[kind]
  if (word === 'SUB') return kind === 'Group' ? ACTIONS.Group : READS
  return word === 'PUB' && kind === 'Topic' ? SENDS : []
}

/** Sub on a group includes its dead letters here. In ACL 1.0 they are a topic like any other. */
function deadLetterDenials(
  defaults: Record<Kind, readonly string[]>,
  listed: Listed,
  unsupported: string[],
): AclEntry[] {
  const groups = [...listed.Group].filter(([, actions]) => actions.includes('Sub'))
  const readsAnyGroup = defaults.Group.includes('Sub')
  if (defaults.Topic.includes('Sub') || (!readsAnyGroup && groups.length === 0)) return []
  const readable = [...listed.Topic]
    .filter(([name, actions]) => name.startsWith(DEAD_LETTER_PREFIX) && actions.includes('Sub'))
    .map(([name]) => name)
  if (readable.length > 0 && !readsAnyGroup) {
    return groups
      .map(([group]) => DEAD_LETTER_PREFIX + group)
      .filter((topic) => !listed.Topic.has(topic))
      .flatMap((topic) => exactly('Topic', topic, defaults.Topic))
  }
  if (readable.length > 0)
    unsupported.push(`SUB on ${readable.join(', ')} needs defaultTopicPerm SUB or defaultGroupPerm DENY`)
  return [entry(`Topic:${DEAD_LETTER_PREFIX}*`, READS, 'Deny')]
}

function exactly(kind: Kind, name: string, actions: readonly string[]): AclEntry[] {
  const others = ACTIONS[kind].filter((action) => !actions.includes(action))
  return [entry(`${kind}:${name}`, actions, 'Allow'), entry(`${kind}:${name}`, others, 'Deny')]
}

function entry(resource: string, actions: readonly string[], decision: string): AclEntry {
  return { resource, actions, sourceIps: [], decision }
}
