/** Repairs differences between groups by copying from the own group. It never deletes a user or a consumer group. */
import type { User } from '../../base/access.ts'
import { isAdministrator } from '../../broker/machine/access/users.ts'
import type { ClusterChanges, GroupInventory, SyncGroupsRequest } from '../../rpc/generated/cluster-types.ts'
import { syncPlacement } from '../placement/change-placement.ts'
import {
  type ClusterAccess,
  isOrdered,
  ownOf,
  partialResult,
  placementsIn,
  recordOf,
  requireJoined,
  settle,
  type Survey,
  takeSurvey,
  topicsOf,
} from './survey.ts'

/** So many users with the largest policies fit a peer frame. */
const USERS_PER_CALL = 4
const CONSUMER_GROUPS_PER_CALL = 256
const NAMES_SHOWN_MAX = 5

interface Named {
  readonly name: string
  readonly digest: string
}

/** Groups that answer are repaired even if others do not; that is then reported as a partial result. */
export async function syncGroups(
  access: ClusterAccess,
  { importFrom, dryRun }: SyncGroupsRequest,
): Promise<ClusterChanges> {
  const changes: string[] = []
  let survey = await takeSurvey(access)
  requireJoined(survey.own, 'synchronize')
  for (const name of importFrom) {
    const source = survey.inventories.get(recordOf(survey, name).name)
    if (source === undefined) throw partialResult('synchronizing', [], survey.failures)
    const imported = await copyCatalog(access, source, survey.own, { onlyMissing: true, dryRun })
    changes.push(...imported)
    if (imported.length > 0 && !dryRun) survey = await takeSurvey(access)
  }
  const { own, inventories } = survey
  const { results, failures } = await settle([...inventories.keys()], async (name) => {
    const target = inventories.get(name) ?? own
    return [
      ...(await copyDirectory(access, survey, target, dryRun)),
      ...(await copyCatalog(access, own, target, { onlyMissing: false, dryRun })),
    ]
  })
  const failed = new Map([...survey.failures, ...failures])
  if (failed.size > 0) throw partialResult('synchronizing', [...results.keys()], failed)
  changes.push(...[...results.values()].flat(), ...(await settlePlacements(access, survey, dryRun)))
  return { changes, warnings: remainingDifferences(survey) }
}

/** Copies users and consumer groups that `target` lacks or, without `onlyMissing`, has with other settings. */
export async function copyCatalog(
  access: ClusterAccess,
  source: GroupInventory,
  target: GroupInventory,
  { onlyMissing, dryRun }: { readonly onlyMissing: boolean; readonly dryRun: boolean },
): Promise<string[]> {
  const [from, to] = [ownOf(source).name, ownOf(target).name]
  const names = namesToCopy(source.users, target.users, onlyMissing)
  if (!dryRun) {
    const users: User[] = []
    for (const batch of batches(names, USERS_PER_CALL))
      users.push(...(await access.at(from).exportUsers({ names: batch })))
    // A group must have an enabled super user from its first user on.
    users.sort((a, b) => Number(isAdministrator(b)) - Number(isAdministrator(a)))
    for (const batch of batches(users, USERS_PER_CALL)) await access.at(to).importUsers({ users: batch })
  }
  const groups = namesToCopy(source.consumerGroups, target.consumerGroups, onlyMissing)
  if (!dryRun) await copyConsumerGroups(access, from, to, groups)
  return [
    ...(names.length === 0 ? [] : [`copy ${namesText('user', names)} from ${from} to ${to}`]),
    ...(groups.length === 0 ? [] : [`copy ${namesText('consumer group', groups)} from ${from} to ${to}`]),
  ]
}

export async function copyConsumerGroups(
  { at }: ClusterAccess,
  from: string,
  to: string,
  names: readonly string[],
): Promise<void> {
  for (const batch of batches(names, CONSUMER_GROUPS_PER_CALL)) {
    await at(to).importConsumerGroups({ groups: await at(from).exportConsumerGroups({ names: batch }) })
  }
}

/** `user a`, `users a, b`, or `users a, b, c, d, e and 7 more`. */
export function namesText(what: string, names: readonly string[]): string {
  const more = names.length > NAMES_SHOWN_MAX ? ` and ${names.length - NAMES_SHOWN_MAX} more` : ''
  return `${what}${names.length === 1 ? '' : 's'} ${names.slice(0, NAMES_SHOWN_MAX).join(', ')}${more}`
}

/** Only groups that answer are spread, so that an interrupted removal is not undone. */
async function copyDirectory(
  { at }: ClusterAccess,
  survey: Survey,
  target: GroupInventory,
  dryRun: boolean,
): Promise<string[]> {
  const to = ownOf(target).name
  const groups = [...survey.inventories].map(([name, inventory]) => ({
    ...recordOf(survey, name),
    state: ownOf(inventory).state === 'draining' ? ('draining' as const) : ('active' as const),
  }))
  const changes: string[] = []
  for (const group of groups) {
    const known = target.groups.find(({ name }) => name === group.name)
    if (known?.state === group.state) continue
    changes.push(`record ${group.name} as ${group.state} in ${to}`)
    if (!dryRun) await (known === undefined ? at(to).record({ groups }) : at(to).setState(group))
  }
  return changes
}

/** Gives every copy of an ordered topic the placement that is in effect. No key moves. */
async function settlePlacements(access: ClusterAccess, survey: Survey, dryRun: boolean): Promise<string[]> {
  const changes: string[] = []
  for (const [name, { newest, copies }] of topicsOf(survey)) {
    const epoch = Math.max(1, newest.placementEpoch)
    const behind = [...copies].filter(([, copy]) => copy.placementEpoch < epoch).map(([group]) => group)
    if (!isOrdered(newest) || behind.length === 0) continue
    changes.push(`store the placement of topic ${name} in ${behind.join(', ')}`)
    if (!dryRun) await syncPlacement(placementsIn(access, survey.records.keys()), name)
  }
  return changes
}

function remainingDifferences(survey: Survey): string[] {
  const { own, inventories } = survey
  const from = ownOf(own).name
  const warnings: string[] = []
  for (const [group, inventory] of inventories) {
    const extra = (what: string, names: readonly string[]): void => {
      if (names.length === 0) return
      warnings.push(
        `${group} has ${namesText(what, names)}, which ${from} lacks: delete there, or copy with --import-from ${group}`,
      )
    }
    extra('user', namesToCopy(inventory.users, own.users, true))
    extra('consumer group', namesToCopy(inventory.consumerGroups, own.consumerGroups, true))
    const unknown = inventory.groups.map(({ name }) => name).filter((name) => !survey.records.has(name))
    if (unknown.length > 0) {
      warnings.push(
        `${group} lists ${namesText('broker group', unknown)}, which ${from} does not: repeat "cluster join" or "cluster remove"`,
      )
    }
  }
  for (const [name, { newest, copies }] of topicsOf(survey)) {
    if (newest.moving)
      warnings.push(
        `the placement of topic ${name} is changing: if no "topic extend" or "cluster drain" is running, repeat it`,
      )
    if ([...copies.values()].some(({ messageType }) => messageType !== newest.messageType)) {
      warnings.push(`topic ${name} has different types in ${[...copies.keys()].join(', ')}`)
    }
  }
  return warnings
}

function namesToCopy(source: readonly Named[], target: readonly Named[], onlyMissing: boolean): string[] {
  const digests = new Map(target.map(({ name, digest }) => [name, digest]))
  return source
    .filter(({ name, digest }) => (onlyMissing ? !digests.has(name) : digests.get(name) !== digest))
    .map(({ name }) => name)
}

function* batches<Item>(items: readonly Item[], size: number): Generator<readonly Item[]> {
  for (let start = 0; start < items.length; start += size) yield items.slice(start, start + size)
}
