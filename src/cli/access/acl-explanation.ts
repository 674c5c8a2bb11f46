/** Explains an access decision with the policy code that members run. */
import { entryText } from '../../admin/access/access-admin.ts'
import { parseEntry } from '../../admin/access/access-changes.ts'
import type { Permission } from '../../auth/permission.ts'
import { grants } from '../../auth/policy.ts'
import { entriesFor } from '../../auth/source-address.ts'
import type { FindOrigin, Origin, PolicyEntry } from '../../base/access/access.ts'
import type { AclEntry, GroupOrigin, UserDetail } from '../../rpc/generated/access-types.ts'
import { UsageError } from '../../ops/exit-codes.ts'

/** Beside this entry, only a deny can refuse. */
const ALLOW_ALL = parseEntry({ resource: '*', actions: ['All'], sourceIps: [], decision: 'Allow' })

export interface Explanation {
  readonly allowed: boolean
  readonly reason: string
  /** The entries that decide. */
  readonly entries: readonly AclEntry[]
}

/** `explainDecision` with the origins that the decision asks for. One origin can lead to further ones. */
export async function explainWithOrigins(
  detail: UserDetail,
  permission: Permission,
  source: string | undefined,
  fetchOrigins: (groups: readonly string[]) => Promise<readonly GroupOrigin[]>,
): Promise<Explanation> {
  const known = new Map<string, Origin | undefined>()
  for (;;) {
    const missing = new Set<string>()
    const explanation = explainDecision(detail, permission, source, (group) => {
      if (!known.has(group)) missing.add(group)
      return known.get(group)
    })
    if (missing.size === 0) return explanation
    const origins = await fetchOrigins([...missing])
    for (const name of missing) known.set(name, merged(origins.filter(({ group }) => group === name)))
  }
}

/** `source` is the client's IP address. Throws `UsageError` if it is missing and could matter. */
export function explainDecision(
  { user, entries, cluster }: UserDetail,
  permission: Permission,
  source: string | undefined,
  findOrigin: FindOrigin = () => undefined,
): Explanation {
  if (user?.enabled !== true) return { allowed: false, reason: 'the user is disabled', entries: [] }
  if (user.type === 'Super') return { allowed: true, reason: 'the user is a super user', entries: [] }
  const matches = (entry: PolicyEntry): boolean =>
    entry.decision === 'Allow'
      ? grants([entry], cluster, permission)
      : !grants([ALLOW_ALL, entry], cluster, permission)
  const isGrantedBy = (policy: readonly PolicyEntry[]): boolean =>
    grants(policy, cluster, permission, { user: user.name, findOrigin })
  const all = entries.map(parseEntry)
  const matching = all.filter(matches)
  // The entries for the topics of a derived name can depend on the address too.
  const [atBest, atWorst] = ['Allow', 'Deny'].map((kept) =>
    isGrantedBy(all.filter(({ sourceIps, decision }) => sourceIps.length === 0 || decision === kept)),
  )
  if (
    source === undefined &&
    (atBest !== atWorst || matching.some(({ sourceIps }) => sourceIps.length > 0))
  ) {
    throw new UsageError(
      "a matching entry is limited to source addresses: give the client's with --source-ip",
    )
  }
  const applying = source === undefined ? matching : entriesFor(matching, source)
  if (isGrantedBy(source === undefined ? all : entriesFor(all, source)))
    return {
      allowed: true,
      reason: 'an entry allows it and none denies it',
      entries: applying.map(entryText),
    }
  if (grants(applying, cluster, permission)) {
    const reason =
      'only a pattern allows it, and its consumer group belongs to another user or reads a topic that this user may not use'
    return { allowed: false, reason, entries: applying.map(entryText) }
  }
  const denying = applying.filter(({ decision }) => decision === 'Deny')
  if (denying.length > 0)
    return { allowed: false, reason: 'an entry denies it', entries: denying.map(entryText) }
  const allowingElsewhere = matching.filter(({ decision }) => decision === 'Allow')
  const reason = `no entry allows it${allowingElsewhere.length > 0 ? ' from this address' : ''}`
  return { allowed: false, reason, entries: allowingElsewhere.map(entryText) }
}

/** The origin of a consumer group in the cluster, from its origins in the broker groups. */
function merged(copies: readonly GroupOrigin[]): Origin | undefined {
  if (copies.length === 0) return undefined
  return {
    isJms: copies.some(({ jms }) => jms),
    topics: copies.flatMap(({ topics }) => topics.map((topic) => (topic === '' ? undefined : topic))),
    owner: copies.find(({ owner }) => owner !== '')?.owner ?? '',
  }
}
