/** Joins broker groups. Each group is checked and told through its own client port, by one of its own super users. */
import { randomUUID } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { type JoinPlan, planJoin, referenceOf } from '../../admin/growth/join-plan.ts'
import { onEach, ownOf } from '../../admin/growth/survey.ts'
import { BrokerError } from '../../base/errors.ts'
import { accessFailureOf } from '../../client/access-failure.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import type { ClusterChanges, GroupInventory, GroupRecord } from '../../rpc/generated/cluster-types.ts'
import { UsageError } from '../exit-codes.ts'
import { callCluster, type GroupAccess } from './cluster-client.ts'

/** How long groups that have recorded each other get to connect. */
const CONNECT_MS_MAX = 20_000
const CONNECT_POLL_MS = 100

export interface JoinRequest {
  /** Lists of client addresses. Each list belongs to one group, and several can belong to the same. */
  readonly targets: readonly (readonly string[])[]
  /** For groups that refuse the credentials of the command. */
  readonly otherSecurity?: ClientSecurity | undefined
  readonly dryRun?: boolean
}

export interface JoinResult extends ClusterChanges {
  /** All groups of the cluster, ordered by name. */
  readonly groups: readonly string[]
  /** Those that were not in it before. */
  readonly joined: readonly string[]
}

interface Contact extends GroupAccess {
  readonly inventory: GroupInventory
}

/** Throws ILLEGAL_OPERATION with all reasons before it changes anything. A repeat finishes an interrupted join. */
export async function joinGroups(request: JoinRequest): Promise<JoinResult> {
  const { contacts, named, reference } = await findGroups(request)
  const plan = planJoin(
    reference.inventory,
    contacts.map(({ inventory }) => inventory),
  )
  refuse(plan.refusals)
  refuse(await peerFaults(plan, contacts))
  const groups = plan.records.map(({ name }) => name).sort()
  const joined = plan.joining.map((group) => ownOf(group).name)
  if (request.dryRun === true)
    return { groups, joined, changes: plannedChanges(plan), warnings: plan.warnings }
  // The cluster records a new group before that group records the cluster, which tells it from a removed group.
  const isNew = ({ inventory }: Contact): boolean => plan.joining.includes(inventory)
  for (const lone of contacts.filter((one) => isNew(one) && one.inventory.groups.length === 1)) {
    await callCluster(lone, 'Record', { dissolve: true })
  }
  for (const part of [
    [reference],
    contacts.filter((one) => one !== reference && !isNew(one)),
    contacts.filter(isNew),
  ]) {
    const byName = new Map(part.map((contact) => [nameOf(contact), contact]))
    await onEach([...byName.keys()], 'recording the groups', (name) =>
      callCluster(byName.get(name) ?? reference, 'Record', { groups: plan.records }),
    )
  }
  await awaitLinks(reference)
  const importFrom = named.filter((contact) => contact !== reference).map(nameOf)
  const { changes, warnings } = await callCluster(reference, 'Sync', { importFrom })
  // Once a group's first user is replaced, the credentials of the command are valid there too.
  await Promise.all(contacts.filter(isNew).map(({ addresses }) => awaitLinks({ addresses })))
  return {
    groups,
    joined,
    changes: [...joined.map((name) => `add ${name} to the cluster`), ...changes],
    warnings: [...plan.warnings, ...warnings],
  }
}

/** The named groups, and the other groups of the cluster that they join. */
async function findGroups({
  targets,
  otherSecurity,
}: JoinRequest): Promise<{ contacts: Contact[]; named: Contact[]; reference: Contact }> {
  const salt = randomUUID()
  const answers = await Promise.all(targets.map((addresses) => contact(addresses, salt, otherSecurity)))
  const named = answers.filter(
    (one, at) => answers.findIndex((other) => isGroup(other, ownOf(one.inventory))) === at,
  )
  const [first, ...rest] = named
  if (first === undefined || (rest.length === 0 && first.inventory.groups.length < 2)) {
    const found = first === undefined ? '' : `all addresses belong to ${nameOf(first)}: `
    throw new UsageError(`${found}name a member of each group with -e, or the groups with -n`)
  }
  const chosen = referenceOf([first.inventory, ...rest.map(({ inventory }) => inventory)])
  const reference = named.find(({ inventory }) => inventory === chosen) ?? first
  const unnamed = chosen.groups.filter((record) => !named.some((one) => isGroup(one, record)))
  const others = await Promise.all(
    unnamed.map(async (record) => {
      const found = await contact(
        record.members.map(({ client }) => client),
        salt,
        otherSecurity,
      ).catch((cause: unknown) => {
        if (!(cause instanceof BrokerError)) throw cause
        const message = `cannot join: ${record.name} is in the cluster and must take part, or be removed first: ${cause.message}`
        throw new BrokerError(cause.code, message, { cause })
      })
      if (!isGroup(found, record))
        refuse([
          `another group now runs at the addresses of ${record.name} (cluster id ${record.clusterId}): use "cluster remove ${record.name} --force" first`,
        ])
      return found
    }),
  )
  return { contacts: [...named, ...others], named, reference }
}

async function contact(
  addresses: readonly string[],
  salt: string,
  otherSecurity: ClientSecurity | undefined,
  security?: ClientSecurity,
): Promise<Contact> {
  try {
    return {
      addresses,
      security,
      inventory: await callCluster({ addresses, security }, 'Inventory', { salt }),
    }
  } catch (cause) {
    if (!(cause instanceof BrokerError)) throw cause
    const isRefused = accessFailureOf(cause) !== undefined
    if (isRefused && otherSecurity !== undefined) return contact(addresses, salt, undefined, otherSecurity)
    const at = addresses.join(', ')
    if (cause.code === 'NOT_IMPLEMENTED') {
      refuse([
        `${at} is not a member, or its group runs a version without broker groups: upgrade all of its members`,
      ])
    }
    const hint =
      isRefused && security === undefined
        ? '; if that group has its own first user, give --group-profile'
        : ''
    throw new BrokerError(
      cause.code,
      cause.message.includes(at) ? cause.message + hint : `${at}: ${cause.message}${hint}`,
      { cause },
    )
  }
}

/** Tries the peer ports in both directions between each joining group and each other group. */
async function peerFaults({ joining, records }: JoinPlan, contacts: readonly Contact[]): Promise<string[]> {
  const isNew = (name: string): boolean => joining.some((group) => ownOf(group).name === name)
  const faults = contacts.map(async (from) => {
    const groups = records.filter(({ name }) => name !== nameOf(from) && (isNew(name) || isNew(nameOf(from))))
    return (await callCluster(from, 'Probe', { groups })).faults
  })
  return (await Promise.all(faults)).flat()
}

async function awaitLinks(group: GroupAccess): Promise<void> {
  const deadline = performance.now() + CONNECT_MS_MAX
  for (;;) {
    const fault = await linkFault(group)
    if (fault === undefined) return
    if (performance.now() > deadline) {
      throw new BrokerError(
        'ILLEGAL_OPERATION',
        `the groups are recorded, but not connected: ${fault}. Repeat the command to finish the join`,
      )
    }
    await pause(CONNECT_POLL_MS)
  }
}

async function linkFault(group: GroupAccess): Promise<string | undefined> {
  try {
    const silent = (await callCluster(group, 'List', {})).groups.find(({ error }) => error !== '')
    return silent && `${silent.group?.name}: ${silent.error}`
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return error.message
  }
}

function plannedChanges({ reference, joining }: JoinPlan): string[] {
  const counts = ({ users, consumerGroups }: GroupInventory): string =>
    `users (${users.length}) and consumer groups (${consumerGroups.length})`
  return [
    ...joining.map((group) => `add ${ownOf(group).name} to the cluster`),
    ...[reference, ...joining].map(
      (group) => `copy the ${counts(group)} of ${ownOf(group).name} to the groups that lack them`,
    ),
  ]
}

function refuse(reasons: readonly string[]): void {
  if (reasons.length === 0) return
  throw new BrokerError('ILLEGAL_OPERATION', ['cannot join; nothing was changed:', ...reasons].join('\n  - '))
}

function isGroup({ inventory }: Contact, { name, clusterId }: GroupRecord): boolean {
  return ownOf(inventory).name === name && ownOf(inventory).clusterId === clusterId
}

function nameOf({ inventory }: Contact): string {
  return ownOf(inventory).name
}
