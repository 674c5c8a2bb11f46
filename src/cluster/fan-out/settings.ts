/** Settings and quotas across broker groups. Each group stores its own copy, and enforces it alone. */
import { deletesData, settingName } from '../../base/attributes/setting-values.ts'
import { BrokerError } from '../../base/errors.ts'
import { unconfirmed } from '../../broker/api/catalog.ts'
import type {
  ChangeSettingsRequest,
  ChangeSettingsResponse,
  ListSettingsRequest,
  PreviewSettingsRequest,
  SettingEntry,
  SettingList,
  SettingsCalls,
  SettingsPreview,
  SettingUpdate,
} from '../../rpc/generated/settings-types.ts'
import { checkChanges, largestEffects, largestUnread } from '../../admin/settings/settings-admin.ts'
import { answersOf, changeGroups, coverageOf, gather, namesOf, readGroups, selectGroups } from './fan-out.ts'
import type { GroupClient, GroupClients, ServiceCaller } from './group-client.ts'
import { copiesBy, mergeServing, sumOf } from './merge.ts'

/** A topic need not be in every group. */
const ABSENT = ['TOPIC_NOT_FOUND'] as const
const WARNINGS_MAX = 20

export async function listSettings(
  cluster: GroupClients,
  request: ListSettingsRequest,
): Promise<SettingList> {
  const answers = await readGroups(cluster, request, (on) =>
    settingsOf(on)('List', { ...request, brokerGroups: [] }),
  )
  const warnings: string[] = []
  const settings = copiesBy(
    answers.parts,
    (value) => value.settings,
    ({ scope, name, key }) => `${scope} ${name} ${key}`,
  ).flatMap((copies): SettingEntry[] => {
    const [{ value: first }] = copies
    const lacking = answers.parts.filter(
      ({ group }) => first.scope !== 'topic' && copies.every((one) => one.group !== group),
    )
    const differs = copies.some(({ value }) => value.value !== first.value)
    if (differs) warnings.push(`${settingName(first)} differs between ${namesOf(copies)}`)
    if (lacking.length > 0) warnings.push(`${settingName(first)} is not set in ${namesOf(lacking)}`)
    const isUniform =
      !differs && lacking.length === 0 && copies.every(({ value }) => value.source === first.source)
    return isUniform ? [first] : copies.map(({ group, value }) => ({ ...value, brokerGroup: group }))
  })
  return { settings, coverage: coverageOf(answers, warnings.slice(0, WARNINGS_MAX)) }
}

export async function previewSettings(
  cluster: GroupClients,
  { changes, topic, brokerGroups }: PreviewSettingsRequest,
): Promise<SettingsPreview> {
  if (changes.length > 0 || topic === undefined) checkBatch(changes)
  const preview = (group: string): Promise<SettingsPreview> =>
    settingsOf(cluster.on(group))('Preview', { changes, ...(topic && { topic }) })
  const answers = answersOf(await gather(selectGroups(cluster, brokerGroups), preview, ABSENT))
  const { parts } = answers
  const unread = copiesBy(
    parts,
    (value) => value.unread,
    ({ topic, consumerGroup }) => `${topic} ${consumerGroup}`,
  ).map((copies) => ({ ...copies[0].value, messages: sumOf(copies, ({ messages }) => messages) }))
  const keeping = copiesBy(
    parts,
    (value) => value.keeping,
    (effect) => `${effect.owner} ${effect.topic}`,
  ).map((copies) => ({
    ...copies[0].value,
    keptBytes: sumOf(copies, (one) => one.keptBytes),
    overrunBytes: sumOf(copies, (one) => one.overrunBytes),
    releasedMessages: sumOf(copies, (one) => one.releasedMessages),
    unconsumedMessages: sumOf(copies, (one) => one.unconsumedMessages),
    uncoveredMessages: sumOf(copies, (one) => one.uncoveredMessages),
  }))
  return {
    deletedBytes: sumOf(parts, (value) => value.deletedBytes),
    deletedMessages: sumOf(parts, (value) => value.deletedMessages),
    unread: largestUnread(unread),
    rolledBackTransactions: sumOf(parts, (value) => value.rolledBackTransactions),
    warnings: [...new Set(parts.flatMap(({ value }) => value.warnings))],
    keeping: largestEffects(keeping),
    coverage: coverageOf(answers),
  }
}

/** Changes settings in the selected groups. Without `acceptDataLoss`, a change that would delete data in any group is made in none. */
export async function changeSettings(
  cluster: GroupClients,
  request: ChangeSettingsRequest,
): Promise<ChangeSettingsResponse> {
  checkBatch(request.changes)
  if (!request.acceptDataLoss) {
    const deletion = await previewSettings(cluster, request)
    if (deletesData(deletion)) throw unconfirmed(deletion)
  }
  const local = { ...request, brokerGroups: [] }
  const { parts } = await changeGroups(cluster, request, (on) => settingsOf(on)('Change', local), ABSENT)
  return mergeServing(cluster.ownGroup, parts)
}

/** Refuses a batch that mixes a topic's settings with others, because a group without that topic would skip the whole batch. */
function checkBatch(updates: readonly SettingUpdate[]): void {
  const changes = checkChanges(updates)
  const topic = changes.find(({ scope }) => scope === 'topic')
  if (topic === undefined || changes.every(({ scope, name }) => scope === 'topic' && name === topic.name))
    return
  throw new BrokerError('BAD_REQUEST', 'in a cluster, a change that names a topic can name nothing else')
}

function settingsOf(client: GroupClient): ServiceCaller<SettingsCalls> {
  return client.service<SettingsCalls>('dledger.v1.Settings')
}
