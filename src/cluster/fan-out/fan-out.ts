/**
 * Runs one operation on several broker groups, and decides what their results mean together. A read needs one answer and
 * reports the groups that it lacks. A change needs all of them, and is idempotent, so repeating it finishes it.
 */
import { broken } from '../../base/assert.ts'
import { BrokerError, type ErrorCode } from '../../base/errors.ts'
import type { Coverage } from '../../rpc/generated/admin-types.ts'
import type { GroupClient, GroupClients } from './group-client.ts'

/** Errors that describe a group's condition and not the request. */
const UNAVAILABLE: readonly ErrorCode[] = ['NO_LEADER', 'NOT_LEADER', 'TIMEOUT', 'CLOSED', 'PEER_REFUSED']

/** The field that every cluster-wide request has. */
export interface Scoped {
  readonly brokerGroups: readonly string[]
}

/** One group's answer. */
export interface Part<Value> {
  readonly group: string
  readonly value: Value
}

export interface Failure {
  readonly group: string
  readonly error: BrokerError
}

/** Each list is in the order in which the groups were given. */
export interface Results<Value> {
  readonly parts: readonly Part<Value>[]
  /** The groups that do not have the object of the operation. */
  readonly absent: readonly Failure[]
  readonly failed: readonly Failure[]
}

/** Results with at least one answer. */
export interface Answers<Value> extends Results<Value> {
  readonly parts: readonly [Part<Value>, ...Part<Value>[]]
}

/** The errors that mean that a group does not have the object: their codes, or a test. */
export type Absence = readonly ErrorCode[] | ((error: BrokerError) => boolean)

/** The named groups, or all, sorted. Throws BAD_REQUEST for an unknown name. */
export function selectGroups({ directory }: GroupClients, named: readonly string[]): string[] {
  const all = [...directory.groups.keys()].sort()
  const unknown = named.find((name) => !directory.groups.has(name))
  if (unknown !== undefined) {
    throw new BrokerError(
      'BAD_REQUEST',
      `the cluster has no broker group "${unknown}", only ${all.join(', ')}`,
    )
  }
  return named.length === 0 ? all : all.filter((name) => named.includes(name))
}

/** As `selectGroups`, for creating an object: draining groups are left out unless they are named or no group is active. */
export function selectActiveGroups(cluster: GroupClients, named: readonly string[]): string[] {
  const groups = selectGroups(cluster, named)
  const active = groups.filter((name) => cluster.directory.groups.get(name)?.state === 'active')
  return named.length > 0 || active.length === 0 ? groups : active
}

/** Runs `operation` on all groups at once and waits for each. */
export async function gather<Value>(
  groups: readonly string[],
  operation: (group: string) => Promise<Value>,
  absence: Absence = [],
): Promise<Results<Value>> {
  const settled = await Promise.all(
    groups.map(async (group): Promise<Part<Value> | Failure> => {
      try {
        return { group, value: await operation(group) }
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        return { group, error }
      }
    }),
  )
  const isAbsent = ({ error }: Failure): boolean =>
    typeof absence === 'function' ? absence(error) : absence.includes(error.code)
  const failures = settled.filter((one) => 'error' in one)
  return {
    parts: settled.filter((one) => 'value' in one),
    absent: failures.filter(isAbsent),
    failed: failures.filter((one) => !isAbsent(one)),
  }
}

/** Reads from the groups of a request. Throws if none has an answer. */
export async function readGroups<Value>(
  cluster: GroupClients,
  { brokerGroups }: Scoped,
  read: (client: GroupClient) => Promise<Value>,
  absence?: Absence,
): Promise<Answers<Value>> {
  const groups = selectGroups(cluster, brokerGroups)
  return answersOf(await gather(groups, (group) => read(cluster.on(group)), absence))
}

/** Changes the groups of a request. Throws unless it succeeds in every group that has the object. */
export async function changeGroups<Value>(
  cluster: GroupClients,
  { brokerGroups }: Scoped,
  change: (client: GroupClient, group: string) => Promise<Value>,
  absence?: Absence,
): Promise<Answers<Value>> {
  const groups = selectGroups(cluster, brokerGroups)
  return completed(await gather(groups, (group) => change(cluster.on(group), group), absence))
}

/** Requires at least one answer to a read. Otherwise it throws, with "not found" only if every group reported that. */
export function answersOf<Value>(results: Results<Value>): Answers<Value> {
  const { parts, absent, failed } = results
  const [first, ...rest] = parts
  if (first !== undefined) return { ...results, parts: [first, ...rest] }
  if (failed.length === 0) throw absent[0]?.error ?? broken('an operation has a broker group')
  const known = absent[0] === undefined ? '' : `in ${namesOf(absent)}, ${absent[0].error.message}; `
  throw commonRefusal(failed) ?? new BrokerError('INCOMPLETE', `${known}no answer from ${reasonsOf(failed)}`)
}

/** Requires that a change failed in no group. Throws INCOMPLETE, with outcome `none` only if no group can have applied it. */
export function completed<Value>(results: Results<Value>): Answers<Value> {
  const { parts, failed } = results
  if (failed.length === 0) return answersOf(results)
  const refusal = parts.length === 0 ? commonRefusal(failed) : undefined
  if (refusal !== undefined) throw refusal
  const done = parts.length === 0 ? 'no broker group' : namesOf(parts)
  const when = failed.every(isUnavailable)
    ? `${namesOf(failed)} ${failed.length === 1 ? 'is' : 'are'} available`
    : 'the cause is resolved'
  const isUntouched = parts.length === 0 && failed.every(({ error }) => error.outcome === 'none')
  throw new BrokerError(
    'INCOMPLETE',
    `the change is done in ${done}, but not in ${reasonsOf(failed)}; to finish it, repeat the same command when ${when}`,
    { outcome: isUntouched ? 'none' : 'unknown' },
  )
}

/** The results of two steps of one operation. */
export function joinResults<Value>(first: Results<Value>, second: Results<Value>): Results<Value> {
  return {
    parts: [...first.parts, ...second.parts],
    absent: [...first.absent, ...second.absent],
    failed: [...first.failed, ...second.failed],
  }
}

/** Lists the groups that answered a read and the groups that failed. */
export function coverageOf(
  { parts, absent, failed }: Results<unknown>,
  warnings: readonly string[] = [],
): Coverage {
  return {
    brokerGroups: [...parts, ...absent].map(({ group }) => group).sort(),
    missing: failed.map(({ group, error }) => ({ brokerGroup: group, error: error.message })),
    warnings,
  }
}

/** `broker group a` or `broker groups a, b`. */
export function namesOf(items: readonly { readonly group: string }[]): string {
  return `broker group${items.length === 1 ? '' : 's'} ${items.map(({ group }) => group).join(', ')}`
}

/** Each group with its error. */
export function reasonsOf(failed: readonly Failure[]): string {
  return failed.map(({ group, error }) => `broker group ${group} (${error.message})`).join(' or ')
}

export function isUnavailable({ error }: Failure): boolean {
  return UNAVAILABLE.includes(error.code)
}

/** The error of a request that every reachable group refused alike, and that no other group can have applied. */
function commonRefusal(failed: readonly Failure[]): BrokerError | undefined {
  const refusals = failed.filter((one) => !isUnavailable(one))
  const first = refusals[0]?.error
  const isCommon = refusals.every(({ error }) => error.code === first?.code)
  return isCommon && failed.every(({ error }) => error.outcome === 'none') ? first : undefined
}

/** Runs `create` on the groups in `found` first. If one of them refuses with `conflict`, the other targets stay unchanged. */
export async function createHoldersFirst<Value>(
  targets: readonly string[],
  found: Results<unknown>,
  conflict: ErrorCode,
  create: (group: string) => Promise<Value>,
): Promise<Answers<Value>> {
  const holders = found.parts.map(({ group }) => group)
  const repeated = await gather(holders, create)
  const refusal = repeated.failed.find(({ error }) => error.code === conflict)
  if (refusal !== undefined) throw refusal.error
  const others = targets.filter((group) => !holders.includes(group))
  return completed(joinResults(repeated, await gather(others, create)))
}
