/** Shows what the judge found: for people the verdict first, then why, what to do and the members; or JSON. */
import { bytesText, countText, durationText } from '../../ops/format.ts'
import { escapeLineBreaks } from '../output/control-characters.ts'
import { retentionLines } from '../output/retention-text.ts'
import { lacksClassicFailover } from '../../health/status/member/classic-failover.ts'
import {
  committedBy,
  type GroupVerdict,
  lagOf,
  type MemberFacts,
  type Verdict,
  worstOf,
} from '../../health/status/status-facts.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import { setAsideLines } from './set-aside-text.ts'
import { type Subject, troubledSubjects } from './status-subjects.ts'
import { type Column, tableText } from '../output/text-table.ts'
import { secondsText } from '../../health/findings/standby-declarations.ts'
import { quorumOf } from '../../health/status/verdict/status-quorum.ts'

const DIGEST_DIGITS = 8
const CELLS_BEFORE_ERROR = 3

/** Colours a text for the terminal, or does not. */
export type Paint = (verdict: Verdict, text: string) => string

/**
 * The answer as text, without a line break at its end. With a `width` it is the brief form, whose tables fit that width and
 * which has only the details of problems.
 */
export function statusText(groups: readonly GroupVerdict[], paint: Paint, width?: number): string {
  return [...clusterLines(groups, paint), ...groups.map((group) => groupText(group, paint, width))].join(
    '\n\n',
  )
}

/** A headline if several groups have joined, so that a group in trouble is not overlooked among the others. */
function clusterLines(groups: readonly GroupVerdict[], paint: Paint): string[] {
  const joined = groups.filter(({ state }) => state !== undefined)
  if (joined.length < 2) return []
  const healthy = joined.filter(({ verdict }) => verdict === 'healthy').length
  const remarks = joined.flatMap(({ group, verdict, state }) => [
    ...(verdict === 'healthy' ? [] : [`; ${group}: ${paint(verdict, verdict.toUpperCase())}`]),
    ...(state === 'draining' ? [`; ${group}: draining`] : []),
  ])
  return [`Cluster: ${healthy} of ${joined.length} broker groups healthy${remarks.join('')}.`]
}

/** The text of `site status`. */
export function sitesText(groups: readonly GroupVerdict[], paint: Paint): string {
  return groups
    .map((group) => {
      const lacksStandby = group.standby === undefined && group.verdict !== 'unreachable'
      const standby = lacksStandby
        ? ['The group has no standby (docs/operating/second-site.md).']
        : standbyLines(group, paint)
      return [...verdictLines(group, paint), ...standby].map(escapeLineBreaks).join('\n')
    })
    .join('\n\n')
}

function standbyLines({ standby, members }: GroupVerdict, paint: Paint): string[] {
  if (standby === undefined) return []
  const verdict = standby.verdict === 'healthy' ? 'healthy' : 'degraded'
  const objective = standby.objectiveMs > 0 ? ` (objective ${secondsText(standby.objectiveMs)})` : ''
  const sites = standby.sites.map(({ name, memberIds, recoveryPointMs }) => {
    const count = members.filter(({ id, status }) => status !== undefined && memberIds.includes(id)).length
    const point = recoveryPointMs === undefined ? 'unknown' : secondsText(recoveryPointMs)
    return `site ${name}, ${count} of ${countText(memberIds.length, 'member')} answering, recovery point ${point}`
  })
  return [
    `Its standby is ${paint(verdict, verdict.toUpperCase())}: ${sites.join('; ')}${objective}. Active site: ${standby.activeSites.join(', ') || 'not named'}.`,
    ...labelled('why', standby.reasons),
    ...labelled('do', standby.advice),
  ]
}

function verdictLines(group: GroupVerdict, paint: Paint): string[] {
  const name = group.group === '' ? 'The cluster' : `Group ${group.group}`
  const isDenied = group.verdict === 'unreachable' && group.members.some(({ denied }) => denied !== undefined)
  return [
    `${name} is ${paint(group.verdict, isDenied ? 'NOT ACCESSIBLE' : group.verdict.toUpperCase())}: ${group.summary}.`,
    ...labelled('why', group.reasons),
    ...labelled('warn', group.warnings),
    ...labelled('do', group.advice),
  ]
}

function groupText(group: GroupVerdict, paint: Paint, width: number | undefined): string {
  const isBrief = width !== undefined
  const troubled = troubledSubjects(group)
  const details = detailLines(group, troubled, isBrief)
  return [
    ...[
      ...verdictLines(group, paint),
      ...labelled('note', [
        ...replicationNotes(group.members),
        ...group.securityNotes,
        ...failoverNotes(group.members),
      ]),
      ...standbyLines(group, paint),
    ].map(escapeLineBreaks),
    '',
    tableText(columnsOf(group.members, troubled, isBrief), group.members, width, (member) =>
      member.status === undefined ? { from: CELLS_BEFORE_ERROR, text: member.error } : undefined,
    ),
    ...(details.length === 0 ? [] : ['', ...details]),
  ].join('\n')
}

/** The lines below the table. Those about the whole group are from the leader, or else from the first member that answers. */
function detailLines(
  { members, leaderId }: GroupVerdict,
  troubled: ReadonlySet<Subject>,
  isBrief: boolean,
): string[] {
  const states = members.flatMap(({ status }) => status ?? [])
  const state = states.find(({ id }) => id === leaderId) ?? states[0]
  if (state === undefined) return []
  const shows = (subject: Subject): boolean => !isBrief || troubled.has(subject)
  const rolledBack = states.reduce((sum, { retention }) => sum + (retention?.rolledBackTransactions ?? 0), 0)
  const held = countText(state.dedupeIds, 'message')
  return [
    ...(isBrief ? [] : [`Deduplication window: ${durationText(state.dedupeWindowMs)} (${held}).`]),
    ...retentionLines(state.retention, rolledBack),
    ...(shows('backup') ? backupLines(state) : []),
    ...(shows('disk') ? [...directoryLines(members), ...forecastLines(members)] : []),
    ...setAsideLines(members),
    ...(shows('security') ? securityLines(members) : []),
    ...(isBrief ? [] : remotingLines(members)),
  ]
}

function directoryLines(members: readonly MemberFacts[]): string[] {
  return members.flatMap(({ id, status }) => {
    if (!status?.directorySize) return []
    const { logBytes, tableBytes, indexBytes, checkpointBytes, otherBytes, limitBytes } = status.directorySize
    const total = bytesText(logBytes + tableBytes + indexBytes + checkpointBytes + otherBytes)
    const limit = limitBytes === undefined ? '' : ` of ${bytesText(limitBytes)}`
    const parts = {
      log: logBytes,
      tables: tableBytes,
      index: indexBytes,
      checkpoint: checkpointBytes,
      other: otherBytes,
    }
    const texts = Object.entries(parts).map(([name, bytes]) => `${name} ${bytesText(bytes)}`)
    return `Data of member ${id}: ${total}${limit} (${texts.join(', ')}).`
  })
}

/** The disk that fills first, among the members that have a forecast. */
function forecastLines(members: readonly MemberFacts[]): string[] {
  const [first] = members
    .flatMap(({ id, status }) =>
      status?.diskForecast ? [{ id, fullInMs: Infinity, ...status.diskForecast }] : [],
    )
    .sort((one, other) => (one.fullInMs < other.fullInMs ? -1 : 1))
  if (first === undefined) return []
  const rate = `at the current write rate of ${bytesText(first.writtenBytesPerSecond)}/s`
  if (first.fullInMs === Infinity) return [`Time until a disk is full: never, ${rate}.`]
  return [`Time until a disk is full: ${durationText(first.fullInMs)} (member ${first.id}), ${rate}.`]
}

function backupLines({ lastBackupMs, wallTimeMs }: MemberStatus): string[] {
  if (lastBackupMs === undefined) return []
  const age = durationText(Math.max(0, (wallTimeMs ?? lastBackupMs) - lastBackupMs))
  return [`Last backup: ${age} ago (${new Date(lastBackupMs).toISOString()}).`]
}

/** The modes of the members, in one line for each combination. */
function securityLines(members: readonly MemberFacts[]): string[] {
  const ids = new Map<string, number[]>()
  for (const { id, status } of members) {
    if (status === undefined) continue
    const { peerTlsMode = 'off', clientTlsMode = 'optional', authMode = 'off' } = status
    const revoked = status.revokedKeyCount ? `, revoked keys ${status.revokedKeyCount}` : ''
    const modes = `peerTls.mode ${peerTlsMode}, tls.mode ${clientTlsMode}, auth.mode ${authMode}${revoked}`
    ids.set(modes, [...(ids.get(modes) ?? []), id])
  }
  return [...ids].map(
    ([modes, own]) => `Security of member${own.length === 1 ? '' : 's'} ${own.join(', ')}: ${modes}.`,
  )
}

function replicationNotes(members: readonly MemberFacts[]): string[] {
  if (members.length !== 1 || members[0]?.status?.members.length !== 1) return []
  return [
    'a group of one has no second copy: if its disk is lost, so are its messages. Grow it to three with "member add"',
  ]
}

function failoverNotes(members: readonly MemberFacts[]): string[] {
  if (!lacksClassicFailover(members.flatMap(({ status }) => status ?? []))) return []
  return [
    'classic clients wait up to 30 s if the leader dies: set remoting.failover (docs/operating/classic-failover.md)',
  ]
}

/** One line for each member that serves classic clients. */
function remotingLines(members: readonly MemberFacts[]): string[] {
  return members.flatMap(({ id, status }) => {
    if (status?.remotingEndpoint === undefined) return []
    const connections = countText(status.remotingConnections ?? 0, 'connection')
    const held = status.holdsFloatingAddress === true ? ', holds the floating address' : ''
    return [`Remoting endpoint of member ${id}: ${status.remotingEndpoint} (${connections}${held}).`]
  })
}

function labelled(label: string, sentences: readonly string[]): string[] {
  return sentences.map((sentence, at) => `  ${(at === 0 ? label : '').padEnd(4)} ${sentence}`)
}

function columnsOf(
  members: readonly MemberFacts[],
  troubled: ReadonlySet<Subject>,
  isBrief: boolean,
): readonly Column<MemberFacts>[] {
  const committed = committedBy(members)
  const number = (head: string, worth: number, value: (member: MemberFacts) => number | undefined) => ({
    head,
    worth,
    right: true,
    cell: (member: MemberFacts) => String(value(member) ?? '-'),
  })
  const { listed, standbys } = quorumOf(members)
  const siteOf = (member: MemberFacts): string => listed.find(({ id }) => id === member.id)?.site ?? '-'
  const roleOf = (member: MemberFacts): string | undefined =>
    member.status?.role === 'follower' && standbys.includes(member) ? 'standby' : member.status?.role
  /** The column of a problem is the last to be left out. */
  const detail = (subject: Subject | undefined, column: Column<MemberFacts>): Column<MemberFacts>[] => {
    if (subject !== undefined && troubled.has(subject)) return [{ ...column, worth: 9 }]
    return isBrief ? [] : [column]
  }
  return [
    { head: 'MEMBER', worth: 9, cell: (member) => (member.id === 0 ? '?' : String(member.id)) },
    { head: 'ENDPOINT', worth: 9, cell: (member) => member.endpoint },
    {
      head: 'ROLE',
      worth: 9,
      cell: (member) => roleOf(member) ?? (member.denied === undefined ? 'unreachable' : 'no access'),
    },
    ...(listed.some(({ site }) => site) ? [{ head: 'SITE', worth: 8, cell: siteOf }] : []),
    number('TERM', 8, (member) => member.status?.term),
    number('LAST', 5, (member) => member.status?.lastIndex),
    number('COMMITTED', 7, (member) => member.status?.commitIndex),
    number('APPLIED', 7, (member) => member.status?.appliedIndex),
    number('LAG', 8, (member) => lagOf(member, committed)),
    {
      head: 'DIGEST',
      worth: troubled.has('digest') ? 9 : 6,
      cell: (member) => lastDigest(member)?.digest.slice(0, DIGEST_DIGITS) ?? '-',
    },
    ...detail(undefined, { head: 'UPTIME', worth: 4, right: true, cell: uptime }),
    ...detail('disk', { head: 'DISK', worth: 3, right: true, cell: disk }),
    ...detail('scrub', { head: 'SCRUB', worth: 1, right: true, cell: scrub }),
    ...detail('version', { head: 'VERSION', worth: 2, cell: (member) => member.status?.version ?? '-' }),
    ...detail('version', { head: 'FORMATS', worth: 1, right: true, cell: formats }),
  ]
}

function lastDigest(member: MemberFacts): { readonly index: number; readonly digest: string } | undefined {
  return member.status?.digests.at(-1)
}

function uptime(member: MemberFacts): string {
  return member.status === undefined ? '-' : durationText(member.status.uptimeMs)
}

function disk(member: MemberFacts): string {
  return member.status === undefined ? '-' : `${bytesText(member.status.diskFreeBytes)} free`
}

/** How much of the log the pass under way has checked, and what was repaired since the start. */
function scrub({ status }: MemberFacts): string {
  const condition = status?.logCondition ?? null
  if (status === undefined || condition === null) return '-'
  const bytes = condition.retainedBytes || status.logBytes
  const share = bytes === 0 ? 0 : Math.min(1, condition.scrubbedBytes / bytes)
  const repaired = condition.repairedRecords > 0 ? `, ${condition.repairedRecords} repaired` : ''
  return `${Math.floor(share * 100)} %${repaired}`
}

/** The level of formats that the group uses and, if its program knows more, how far that goes. */
function formats({ status }: MemberFacts): string {
  const { formatLevel = 0, formatLevelKnown = 0 } = status ?? {}
  if (formatLevel === 0) return '-'
  return formatLevel === formatLevelKnown ? `${formatLevel}` : `${formatLevel} of ${formatLevelKnown}`
}

/** The answer for programs. Unreachable members stand in it with their `error`, others have `null` there. */
export function statusJson(groups: readonly GroupVerdict[]): object {
  return {
    verdict: worstOf(groups.map((group) => group.verdict)),
    groups: groups.map(({ members, failedEndpoints: _failedEndpoints, ...group }) => {
      const committed = committedBy(members)
      return { ...group, members: members.map((member) => memberJson(member, committed)) }
    }),
  }
}

function memberJson(member: MemberFacts, committed: number): object {
  const { id, endpoint, status, error, denied } = member
  if (status === undefined) return { id, endpoint, role: 'unreachable', error, denied }
  const { members, digests, catalog: _catalog, ...facts } = status
  return {
    ...facts,
    id,
    endpoint,
    lag: lagOf(member, committed),
    digest: lastDigest(member) ?? null,
    digests,
    peerEndpoint: members.find((one) => one.id === id)?.peerEndpoint ?? '',
    error: null,
  }
}
