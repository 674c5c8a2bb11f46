/** What a member of a joined group reports about the cluster: its directory, its links and its part of the catalog. */
import { createHash } from 'node:crypto'
import type { Setting } from '../../../base/attributes/settings.ts'
import { appendTo } from '../../../base/collections.ts'
import { PERMISSION_READ } from '../../../broker/api/catalog.ts'
import type { MachineView } from '../../../broker/api/state.ts'
import type { Family } from '../../../observe/prometheus.ts'
import type { GroupLinks } from '../../../routing/groups/api.ts'
import type { CatalogSummary, RecordedGroup } from '../../../rpc/generated/admin-types.ts'

const DIGEST_DIGITS = 16

export type LinkState = Pick<GroupLinks, 'directory' | 'isAvailable'>

/** The directory by name, with the state of this member's link to each group. Empty unless the group has joined. */
export function recordedGroups(links: LinkState): RecordedGroup[] {
  return [...links.directory.groups.values()]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, clusterId, state, members }) => ({
      name,
      clusterId,
      state,
      members: members.map(({ id, client }) => ({ id, clientEndpoint: client })),
      available: links.isAvailable(name),
    }))
}

/** What must agree between groups. Secrets are left out, because a digest would allow offline guessing. */
export function catalogSummary(
  view: Pick<MachineView, 'amqp' | 'topics' | 'topicById' | 'forwards' | 'groups' | 'users' | 'settings'>,
): CatalogSummary {
  const targets = new Map<number, string[]>()
  for (const { from, to } of view.forwards())
    targets.set(from, [...(targets.get(from) ?? []), view.topicById(to)?.name ?? ''].sort())
  const users = view.users
    .list()
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, type, isEnabled, entries }) => [name, type, isEnabled, entries.map(digestOf).sort()])
  const settings = new Map<string, Setting[]>()
  for (const setting of view.settings()) {
    const topic = setting.scope === 'topic' ? setting.name : ''
    appendTo(settings, topic, setting)
  }
  const settingsDigest = (topic: string): string => (settings.has(topic) ? digestOf(settings.get(topic)) : '')
  return {
    topics: [...view.topics()].map(({ id, name, messageType, placement, permission }) => ({
      name,
      messageType,
      placementEpoch: placement?.epoch ?? 0,
      placement: placement?.groups ?? [],
      nextPlacement: placement?.next ?? [],
      forwards: { topics: targets.get(id) ?? [] },
      settingsDigest: settingsDigest(name),
      ...(permission === PERMISSION_READ && { isReadOnly: true }),
    })),
    consumerGroups: [...view.groups()]
      .filter(({ name }) => !view.amqp.reserves(name))
      // Upgrades change `lossyFilters` and `unordered` only where consumers have been, one broker group at a time.
      .map(({ name, policy }) => ({
        name,
        digest: digestOf({ ...policy, lossyFilters: false, unordered: false }),
      })),
    usersDigest: digestOf(users),
    settingsDigest: settingsDigest(''),
  }
}

/** Identifies the set of recorded groups, so that name servers show which groups form one cluster. */
export function directoryDigest({ groups }: LinkState['directory']): string {
  return digestOfGroups([...groups.values()])
}

/** The digest of a directory that records exactly these groups. */
export function digestOfGroups(groups: readonly Pick<RecordedGroup, 'name' | 'clusterId'>[]): string {
  const sorted = groups.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  return digestOf(sorted.map(({ name, clusterId }) => [name, clusterId]))
}

/** A short hash of a value. It ignores the order of keys, which can differ between an applied row and a loaded one. */
function digestOf(value: unknown): string {
  const sorted = (_key: string, one: unknown): unknown =>
    typeof one === 'object' && one !== null && !Array.isArray(one)
      ? Object.fromEntries(
          Object.entries(one)
            .filter(([, field]) => field !== false)
            .sort(([a], [b]) => (a < b ? -1 : 1)),
        )
      : one
  return createHash('sha256').update(JSON.stringify(value, sorted)).digest('hex').slice(0, DIGEST_DIGITS)
}

/** No samples unless the group has joined. */
export function clusterFamilies(links: LinkState, isOutdated: boolean): Family[] {
  const groups = recordedGroups(links)
  const gauge = (name: string, help: string, holds: (group: RecordedGroup) => boolean): Family => ({
    type: 'gauge',
    name: `rocketmq_dledger_broker_group_${name}`,
    help,
    samples: groups.map((group) => ({ labels: { broker_group: group.name }, value: Number(holds(group)) })),
  })
  return [
    gauge(
      'available',
      'Whether this member reaches the leader of a broker group.',
      ({ available }) => available,
    ),
    gauge('draining', 'Whether a broker group is draining.', ({ state }) => state === 'draining'),
    {
      type: 'gauge',
      name: 'rocketmq_dledger_rejoin_pending',
      help: 'Whether this broker group was restored or recovered and has not rejoined its cluster.',
      samples: groups.length === 0 ? [] : [{ labels: {}, value: Number(isOutdated) }],
    },
  ]
}
