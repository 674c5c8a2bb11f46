/**
 * Gathers the input of `status`: discovers all members through any member or name server, and asks each for its status. A
 * member that does not answer stays in the list with its error.
 */
import { BrokerError } from '../../base/errors.ts'
import { describeError, isSilence } from '../../client/errors/error-description.ts'
import { rootOf, supersedes } from '../../dledger/membership/cluster-lineage.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import type { BrokerGroup } from '../../rpc/generated/namesrv-types.ts'
import { withoutRemoved } from './cluster/removed-groups.ts'
import type { Denial, GroupFacts, MemberFacts } from './status-facts.ts'
import { denialOf } from './verdict/status-security.ts'

export const ASK_MS_MAX = 1_500
/**
 * The rounds of discovery. A list from a name server or a stale member can be outdated, so the listed members' lists are
 * followed too.
 */
const ROUNDS_MAX = 3

/** How members and name servers are asked. Rejects with `BrokerError`. */
export interface Ask {
  describeMember(address: string): Promise<MemberStatus>
  describeCluster(address: string): Promise<readonly BrokerGroup[]>
}

interface Place {
  readonly id: number
  readonly endpoint: string
}

/** A group's members as a member or a name server listed them. */
interface Listing {
  readonly group: string
  readonly clusterId: string
  /** `undefined` for the list of a name server or of another group. */
  readonly source: MemberStatus | undefined
  readonly places: readonly Place[]
}

/** The response or the error from one address. */
interface Answer {
  readonly address: string
  readonly status?: MemberStatus
  readonly groups?: readonly BrokerGroup[]
  readonly error?: string
  readonly denied?: Denial | undefined
  readonly hasRefused?: true | undefined
}

/** All groups that the entry points know or their cluster records, or one nameless group of the entry points if nobody answers. */
export async function gather(entries: readonly string[], ask: Ask): Promise<readonly GroupFacts[]> {
  const answers = await Promise.all(entries.map((address) => askEntry(address, ask)))
  const named = answers.flatMap(listingsIn)
  // A wrong address can lead to an unrelated cluster, which is not followed. A superseded epoch is followed, because its
  // leader may be a member that the surviving one does not know.
  const isWanted = ({ group, clusterId }: Listing): boolean =>
    named.some((one) => one.group === group && rootOf(one.clusterId) === rootOf(clusterId))
  const recorded: Listing[] = []
  const wanted = (): Listing[] => [...recorded, ...answers.flatMap(listingsIn).filter(isWanted)]
  // A group's directory is read only after its members have answered, because one that lags may list a removed group.
  for (let hop = 0; hop < ROUNDS_MAX; hop++) {
    await askListed(wanted, answers, ask)
    const countBefore = recorded.length
    for (const listing of currentListings(wanted(), answers).flatMap(recordedIn)) {
      if (wanted().some(({ group, clusterId }) => group === listing.group && clusterId === listing.clusterId))
        continue
      named.push(listing)
      recorded.push(listing)
    }
    if (recorded.length === countBefore) break
  }
  const listings = currentListings(wanted(), answers)
  if (listings.length === 0) {
    const members = answers.map(
      ({ address, denied, hasRefused, error = 'a name server with which no group is registered' }) => ({
        id: 0,
        endpoint: address,
        status: undefined,
        error,
        denied,
        hasRefused,
      }),
    )
    return [{ group: '', members }]
  }
  const isListed = (address: string): boolean =>
    listings.some(({ places }) => places.some(({ endpoint }) => endpoint === address))
  const failedEndpoints = answers.flatMap(({ address, error, denied, hasRefused }) =>
    error !== undefined && entries.includes(address) && !isListed(address)
      ? [{ endpoint: address, error, denied, hasRefused }]
      : [],
  )
  return listings.map((listing) => ({
    group: listing.group,
    members: listing.places.map((place) => memberOf(place, listing, answerOf(answers, listing, place))),
    superseded: answers.flatMap(({ address, status }) =>
      status?.group === listing.group && supersedes(listing.clusterId, status.clusterId)
        ? [{ id: status.id, endpoint: address, status, error: '', successorId: listing.clusterId }]
        : [],
    ),
    failedEndpoints,
  }))
}

/** Adds the answers of all listed members that have not been asked. */
async function askListed(listings: () => readonly Listing[], answers: Answer[], ask: Ask): Promise<void> {
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const missing = listings().flatMap((listing) =>
      listing.places
        .filter((place) => answerOf(answers, listing, place) === undefined)
        .map(({ endpoint }) => endpoint),
    )
    answers.push(...(await Promise.all([...new Set(missing)].map((address) => askMember(address, ask)))))
  }
}

/** The groups in the directory of a listing's source. */
function recordedIn({ source }: Listing): Listing[] {
  return (source?.brokerGroups ?? []).map(({ name, clusterId, members }) => ({
    group: name,
    clusterId,
    source: undefined,
    places: members
      .map(({ id, clientEndpoint }) => ({ id, endpoint: clientEndpoint }))
      .sort((a, b) => a.id - b.id),
  }))
}

async function askEntry(address: string, ask: Ask): Promise<Answer> {
  try {
    return { address, status: await ask.describeMember(address) }
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    if (error.code !== 'NOT_IMPLEMENTED') return failure(address, error)
  }
  try {
    return { address, groups: withoutRemoved(await ask.describeCluster(address)) }
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return { address, error: `neither a member nor a name server: ${whyNot(error)}` }
  }
}

async function askMember(address: string, ask: Ask): Promise<Answer> {
  try {
    return { address, status: await ask.describeMember(address) }
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return failure(address, error)
  }
}

/** The most recent list of each group, without the clusters that another one has replaced. */
function currentListings(all: readonly Listing[], answers: readonly Answer[]): Listing[] {
  const best = new Map<string, Listing>()
  for (const listing of all.toSorted(byRecency)) best.set(`${listing.clusterId}\n${listing.group}`, listing)
  const listings = [...best.values()]
  const isReplacedBy = (old: Listing, other: Listing): boolean => {
    if (other === old || other.group !== old.group) return false
    if (supersedes(other.clusterId, old.clusterId)) return true
    if (supersedes(old.clusterId, other.clusterId)) return false
    // After a restore on the same addresses, name servers list the former cluster until its entries expire.
    const isTakenOver = old.places.some((place) => isOf(answerOf(answers, old, place)?.status, other))
    return old.source === undefined && isTakenOver
  }
  return listings
    .filter((listing) => !listings.some((other) => isReplacedBy(listing, other)))
    .sort((a, b) => (a.group < b.group ? -1 : 1))
}

/**
 * Orders listings from the least to the most current. A name server repeats what members knew earlier, and a refused member no
 * longer learns of changes.
 */
function byRecency({ source: a }: Listing, { source: b }: Listing): number {
  const standing = (state: MemberStatus | undefined): number => {
    if (state === undefined) return 0
    return state.role === 'refused' ? 1 : 2
  }
  return (
    standing(a) - standing(b) ||
    (a?.term ?? 0) - (b?.term ?? 0) ||
    (a?.commitIndex ?? 0) - (b?.commitIndex ?? 0)
  )
}

function listingsIn({ address, status, groups }: Answer): Listing[] {
  return (status === undefined ? (groups ?? []) : [status]).map(({ group, clusterId, members }) => {
    const places = members.map(({ id, clientEndpoint }) => ({ id, endpoint: clientEndpoint }))
    // A member that waits to join knows no members yet.
    if (places.length === 0 && status !== undefined) places.push({ id: status.id, endpoint: address })
    return { group, clusterId, source: status, places: places.sort((a, b) => a.id - b.id) }
  })
}

/** The member's answer from any address, or else the response or error from its listed address. */
function answerOf(answers: readonly Answer[], listing: Listing, { id, endpoint }: Place): Answer | undefined {
  const itself = answers.find(({ status }) => status?.id === id && isOf(status, listing))
  return itself ?? answers.find(({ address }) => address === endpoint)
}

function isOf(status: MemberStatus | undefined, { group, clusterId }: Listing): boolean {
  return status?.group === group && status.clusterId === clusterId
}

function memberOf({ id, endpoint }: Place, listing: Listing, answer: Answer | undefined): MemberFacts {
  const status = answer?.status
  if (answer === undefined || status === undefined) {
    const error =
      answer?.error ?? (answer === undefined ? 'it was not contacted' : 'a name server has its address')
    return { id, endpoint, status: undefined, error, denied: answer?.denied, hasRefused: answer?.hasRefused }
  }
  const isForeign = !isOf(status, listing)
  if (!isForeign && status.id === id)
    return {
      id,
      endpoint,
      status,
      error: '',
      ...(answer.address !== endpoint && { answeredAt: answer.address }),
    }
  const origin = isForeign ? ` of group ${status.group} in cluster "${status.clusterId}"` : ''
  const error = `member ${status.id}${origin} has its address`
  return {
    id,
    endpoint,
    status: undefined,
    error,
    occupant: {
      id: status.id,
      isForeign,
      ...(status.group === listing.group &&
        rootOf(status.clusterId) !== rootOf(listing.clusterId) && { isNamesake: true }),
    },
  }
}

function failure(address: string, error: BrokerError): Answer {
  return {
    address,
    error: whyNot(error),
    denied: denialOf(error),
    hasRefused: isSilence(error) ? undefined : true,
  }
}

function whyNot(error: BrokerError): string {
  return describeError(error, ASK_MS_MAX)
}
