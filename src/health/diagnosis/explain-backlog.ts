/** Gathers the facts for a diagnosis through the public API, with the permissions of the user of the CLI or console. */
import { queueGroupName } from '../../base/amqp/names.ts'
import { Writer } from '../../base/bytes.ts'
import { BrokerError, type ErrorCode } from '../../base/errors.ts'
import { countText } from '../../base/text/count-text.ts'
import { displayName, storedName } from '../../base/text/display-names.ts'
import { clientHash } from '../../broker/api/delivery.ts'
import type { Draft } from '../../rpc/draft.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import type { ClientsCalls } from '../../rpc/generated/clients-types.ts'
import type { MqttCalls, MqttSessionDetail } from '../../rpc/generated/mqtt-types.ts'
import type { QueryCalls } from '../../rpc/generated/query-types.ts'
import { diagnoseGroup, refusalFindings, unknownHolderWarnings } from './diagnose-group.ts'
import { diagnoseMqtt } from './diagnose-mqtt.ts'
import { condensed, type Finding } from './finding.ts'

/** How many filters of a share, and how many sessions of each filter, are examined. */
const SHARE_ROWS_MAX = 8
/** The errors that rule out one reading of a name. */
const NOT_THIS: readonly ErrorCode[] = [
  'GROUP_NOT_FOUND',
  'CLIENT_NOT_FOUND',
  'ILLEGAL_GROUP',
  'BAD_REQUEST',
  'FORBIDDEN',
  'NOT_IMPLEMENTED',
]

type Calls = Pick<AdminCalls, 'InspectGroup'> &
  Pick<ClientsCalls, 'List'> &
  Pick<QueryCalls, 'BrowseMessages'> &
  Pick<MqttCalls, 'ListFilters' | 'ListSessions' | 'GetSession'>

export type DiagnosisCalls = {
  readonly [Name in keyof Calls]: (request: Draft<Calls[Name]['request']>) => Promise<Calls[Name]['response']>
}

export interface Diagnosis {
  readonly kind: 'group' | 'share' | 'session'
  readonly name: string
  readonly lag: number
  readonly deadLetters: number
  readonly findings: readonly Finding[]
  /** Sentences about what could not be examined. */
  readonly warnings: readonly string[]
}

/** Reads `name` as a consumer group, a JMS queue, an MQTT share or an MQTT client id. Throws the first reading's error. */
export async function explainBacklog(calls: DiagnosisCalls, name: string): Promise<Diagnosis> {
  try {
    return await explainGroup(calls, storedName(name))
  } catch (error) {
    ruledOut(error)
    const found =
      (await explainGroup(calls, queueGroupName(storedName(name))).catch(ruledOut)) ??
      (await explainShare(calls, displayName(name)).catch(ruledOut)) ??
      (await explainSession(calls, displayName(name)).catch(ruledOut)) ??
      (await explainMissingGroup(calls, storedName(name)).catch(ruledOut))
    if (found === undefined) throw error
    return found
  }
}

export async function explainSession(calls: DiagnosisCalls, clientId: string): Promise<Diagnosis> {
  const detail = await calls.GetSession({ clientId })
  const lag = (detail.session?.backlog ?? 0) + (detail.session?.inFlight ?? 0)
  return {
    kind: 'session',
    name: clientId,
    lag,
    deadLetters: 0,
    findings: diagnoseMqtt(lag, [detail]),
    warnings: [],
  }
}

async function explainGroup(calls: DiagnosisCalls, group: string): Promise<Diagnosis> {
  const inspection = await calls.InspectGroup({ group })
  const { clients, unreachable, omitted, refusals, coverage } = await calls
    .List({ group })
    .catch((error: unknown) => {
      if (!(error instanceof BrokerError)) throw error
      const warnings = [`the clients could not be listed: ${error.message}`]
      return { clients: [], unreachable: [], omitted: [], refusals: [], coverage: { missing: [], warnings } }
    })
  const holders = new Map(inspection.receivers.map((id) => [hex(clientHash(id)), id]))
  for (const { clientId, connectionId } of clients)
    holders.set(
      hex(connectionId === undefined ? clientHash(clientId) : new Writer(8).uint64(connectionId).done()),
      clientId,
    )
  const missing = [...(inspection.coverage?.missing ?? []), ...(coverage?.missing ?? [])]
  const warnings = [
    ...new Set(
      missing.map(
        ({ brokerGroup }) => `broker group ${brokerGroup} did not answer: its lag or clients are missing`,
      ),
    ),
    ...unreachable.map((id) => `member ${id} did not answer: its clients are missing`),
    ...(coverage?.warnings ?? []),
  ]
  const hasAllClients = warnings.length + omitted.length === 0
  const { lag, deadLetters, queues } = inspection
  const unseen = queues.reduce((left, queue) => left - queue.lag, lag)
  if (unseen > 0)
    warnings.push(
      `${countText(unseen, 'message is', 'messages are')} in queues with less lag, which were not examined`,
    )
  const facts = { ...inspection, group, clients, refusals, hasAllClients, holders }
  warnings.push(...unknownHolderWarnings(facts))
  const found = diagnoseGroup(facts)
  const findings = await Promise.all(found.map((one) => withMessageId(calls, one)))
  return { kind: 'group', name: group, lag, deadLetters, findings, warnings }
}

/** A group does not exist if all its consumers were refused. */
async function explainMissingGroup(calls: DiagnosisCalls, group: string): Promise<Diagnosis | undefined> {
  const { refusals } = await calls.List({ group })
  if (refusals.length === 0) return undefined
  const findings = condensed(refusalFindings(group, refusals))
  return {
    kind: 'group',
    name: group,
    lag: 0,
    deadLetters: 0,
    findings,
    warnings: ['the consumer group does not exist'],
  }
}

async function withMessageId(calls: DiagnosisCalls, finding: Finding): Promise<Finding> {
  if (finding.message === undefined) return finding
  const { topic, queueId, offset, brokerGroup } = finding.message
  const brokerGroups = brokerGroup === undefined ? [] : [brokerGroup]
  const page = await calls
    .BrowseMessages({ topic, queueId, offset, brokerGroups, messagesMax: 1 })
    .catch((error: unknown): undefined => {
      // The finding stands without the id, which a deletion or a failover can make unreadable.
      if (!(error instanceof BrokerError)) throw error
    })
  const stored = page?.messages[0]
  if (stored?.queueOffset !== offset) return finding
  return { ...finding, message: { ...finding.message, messageId: stored.messageId, keys: stored.keys } }
}

async function explainShare(calls: DiagnosisCalls, name: string): Promise<Diagnosis | undefined> {
  const page = { largestBacklogFirst: true, limit: SHARE_ROWS_MAX }
  const listed = await calls.ListFilters({
    ...page,
    contains: name.startsWith('$share/') ? name : `$share/${name}/`,
  })
  const filters = listed.filters.filter(({ share, filter }) => share === name || filter === name)
  if (filters.length === 0) return undefined
  const details: MqttSessionDetail[] = []
  let isPartial = listed.next !== ''
  for (const { filter, connected } of filters) {
    const { sessions, next } = await calls.ListSessions({
      ...page,
      subscription: filter,
      state: connected > 0 ? 'connected' : '',
    })
    isPartial ||= next !== ''
    for (const { clientId } of sessions) {
      const detail = await calls.GetSession({ clientId }).catch(ruledOut)
      if (detail !== undefined)
        details.push({
          ...detail,
          subscriptions: detail.subscriptions.filter((one) => one.filter === filter),
        })
    }
  }
  const members = details.flatMap(({ subscriptions }) => subscriptions)
  const held = members.reduce((sum, { inFlight }) => sum + inFlight, 0)
  // The sessions are read after the filters. The lag must include the messages that a finding names.
  const backlogs = filters.map(({ filter, backlog }) =>
    Math.max(backlog, ...members.flatMap((one) => (one.filter === filter ? one.backlog : []))),
  )
  const lag = backlogs.reduce((sum, backlog) => sum + backlog, held)
  const warnings = isPartial ? ['only the filters and sessions with the most lag were examined'] : []
  return { kind: 'share', name, lag, deadLetters: 0, findings: diagnoseMqtt(lag, details), warnings }
}

function ruledOut(error: unknown): undefined {
  if (error instanceof BrokerError && NOT_THIS.includes(error.code)) return undefined
  throw error
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex')
}
