/** Users and policies across broker groups. Every group gets the same request, and so the same secret and request id. */
import { POLICY_ENTRIES_PER_USER_MAX } from '../../base/access/access-limits.ts'
import type { BrokerError } from '../../base/errors.ts'
import type {
  AccessCalls,
  AccessChange,
  AclEntry,
  CreateUserRequest,
  DeletePolicyRequest,
  GetUserRequest,
  ListPoliciesRequest,
  ListUsersRequest,
  PolicyList,
  UserDetail,
  UserList,
  UserPolicy,
  UserSummary,
} from '../../rpc/generated/access-types.ts'
import {
  type Absence,
  changeGroups,
  completed,
  coverageOf,
  createHoldersFirst,
  gather,
  namesOf,
  type Part,
  readGroups,
  selectGroups,
} from './fan-out.ts'
import type { GroupClients } from './group-client.ts'
import { type Copies, copiesBy, differences, mergeServing } from './merge.ts'

const ABSENT = ['USER_NOT_FOUND'] as const

export async function createUser(cluster: GroupClients, request: CreateUserRequest): Promise<AccessChange> {
  const { name } = request
  const targets = selectGroups(cluster, request.brokerGroups)
  const create = (group: string): Promise<AccessChange> =>
    cluster.on(group).access('CreateUser', { ...request, brokerGroups: [] })
  // The groups that have the user go first, so that one name never gets a second secret.
  const found = await gather(targets, (group) => cluster.on(group).access('GetUser', { name }), ABSENT)
  const { parts } = await createHoldersFirst(targets, found, 'USER_EXISTS', create)
  return mergeServing(cluster.ownGroup, parts)
}

/** Changes a user in the groups that have it, and warns about the others. */
export async function changeUser<Name extends 'UpdateUser' | 'DeleteUser' | 'SetPolicy'>(
  cluster: GroupClients,
  name: Name,
  request: AccessCalls[Name]['request'],
): Promise<AccessChange> {
  const response = await change(cluster, name, request, ABSENT)
  const lacking = selectGroups(cluster, request.brokerGroups)
    .filter((group) => response.coverage?.brokerGroups.includes(group) === false)
    .map((group) => ({ group }))
  if (name === 'DeleteUser' || lacking.length === 0 || response.coverage === undefined) return response
  const warnings = [...response.coverage.warnings, `the user does not exist in ${namesOf(lacking)}`]
  return { ...response, coverage: { ...response.coverage, warnings } }
}

/** Deletes policy entries in the selected groups. A group that has none of them, as after a partial attempt, counts as done. */
export async function deletePolicy(
  cluster: GroupClients,
  request: DeletePolicyRequest,
): Promise<AccessChange> {
  const targets = selectGroups(cluster, request.brokerGroups)
  const remove = (group: string, resources: readonly string[]): Promise<AccessChange> =>
    cluster.on(group).access('DeletePolicy', { ...request, brokerGroups: [], resources })
  const lacksEntry = ({ code }: BrokerError): boolean =>
    code === 'USER_NOT_FOUND' || code === 'ILLEGAL_OPERATION'
  const results = await gather(targets, (group) => remove(group, request.resources), lacksEntry)
  // A group refuses the whole list if it lacks one entry. If another group accepted the list, the refusing groups delete the
  // entries one by one.
  const isPiecewise = results.parts.length > 0 && request.resources.length > 1
  const refusing = isPiecewise ? results.absent.map(({ group }) => group) : []
  const failed = [...results.failed]
  for (const resource of request.resources) {
    const pending = refusing.filter((group) => failed.every((failure) => failure.group !== group))
    failed.push(...(await gather(pending, (group) => remove(group, [resource]), lacksEntry)).failed)
  }
  return mergeServing(cluster.ownGroup, completed({ ...results, failed }).parts)
}

export async function getUser(cluster: GroupClients, request: GetUserRequest): Promise<UserDetail> {
  const { name, originsOf, withAutoCreate } = request
  const answers = await readGroups(
    cluster,
    request,
    (on) => on.access('GetUser', { name, originsOf, withAutoCreate }),
    ABSENT,
  )
  const { parts, absent } = answers
  const warnings = [
    ...differences(`user "${name}"`, parts, ({ user, entries }) => [
      user && settingsOf(user),
      entriesOf(entries),
    ]),
    ...(absent.length === 0 ? [] : [`user "${name}" does not exist in ${namesOf(absent)}`]),
  ]
  const origins = parts.flatMap(({ value }) => value.origins)
  return { ...parts[0].value, origins, coverage: coverageOf(answers, warnings) }
}

export async function listUsers(cluster: GroupClients, request: ListUsersRequest): Promise<UserList> {
  const answers = await readGroups(cluster, request, (on) => on.access('ListUsers', {}))
  const users = copiesBy(
    answers.parts,
    (value) => value.users,
    ({ name }) => name,
  )
  const warnings = users.flatMap((copies) => {
    const what = `user "${copies[0].value.name}"`
    return [...differences(what, copies, settingsOf), ...gaps(what, copies, answers.parts)]
  })
  return { users: users.map(([first]) => first.value), coverage: coverageOf(answers, warnings) }
}

/** Merges the groups' pages of policies. The result ends where the first incomplete page ends, so that no user is skipped. */
export async function listPolicies(cluster: GroupClients, request: ListPoliciesRequest): Promise<PolicyList> {
  const { user, after } = request
  const answers = await readGroups(
    cluster,
    request,
    (on) => on.access('ListPolicies', { user, after }),
    ABSENT,
  )
  const [last] = answers.parts
    .flatMap(({ value }) => (value.more ? (value.policies.at(-1)?.user ?? []) : []))
    .sort()
  const all = copiesBy(
    answers.parts,
    (value) => value.policies,
    (policy) => policy.user,
  )
  const page: Copies<UserPolicy>[] = []
  let entryCount = 0
  for (const copies of all) {
    const { user: name, entries } = copies[0].value
    if (entryCount >= POLICY_ENTRIES_PER_USER_MAX || (last !== undefined && name > last)) break
    page.push(copies)
    entryCount += entries.length
  }
  const warnings = page.flatMap((copies) => {
    const what = `the policy of user "${copies[0].value.user}"`
    return [
      ...differences(what, copies, ({ entries }) => entriesOf(entries)),
      ...gaps(what, copies, answers.parts),
    ]
  })
  return {
    policies: page.map(([first]) => first.value),
    more: last !== undefined || page.length < all.length,
    coverage: coverageOf(answers, warnings),
  }
}

async function change(
  cluster: GroupClients,
  name: 'UpdateUser' | 'DeleteUser' | 'SetPolicy',
  request: AccessCalls[typeof name]['request'],
  absence: Absence,
): Promise<AccessChange> {
  const local = { ...request, brokerGroups: [] }
  const { parts } = await changeGroups(cluster, request, (on) => on.access(name, local), absence)
  return mergeServing(cluster.ownGroup, parts)
}

function gaps(what: string, copies: Copies<unknown>, answered: readonly Part<unknown>[]): string[] {
  const lacking = answered.filter(({ group }) => copies.every((copy) => copy.group !== group))
  return lacking.length === 0 ? [] : [`${what} does not exist in ${namesOf(lacking)}`]
}

function settingsOf({ type, enabled, hasPreviousSecret, entryCount }: UserSummary): unknown {
  return [type, enabled, hasPreviousSecret, entryCount]
}

function entriesOf(entries: readonly AclEntry[]): string[] {
  return entries.map((entry) => JSON.stringify(entry)).sort()
}
