/** Explains an access decision with the policy code that members run. */
import { entryText } from '../../admin/access/access-admin.ts'
import { parseEntry } from '../../admin/access/access-changes.ts'
import type { Permission } from '../../auth/permission.ts'
import { grants, isDerived } from '../../auth/policy.ts'
import { entriesFor } from '../../auth/source-address.ts'
import type { PolicyEntry } from '../../base/access/access.ts'
import type { AclEntry, UserDetail } from '../../rpc/generated/access-types.ts'
import { UsageError } from '../exit-codes.ts'

/** Beside this entry, only a deny can refuse. */
const ALLOW_ALL = parseEntry({ resource: '*', actions: ['All'], sourceIps: [], decision: 'Allow' })
/** Only a member knows the origin of a name. */
const DERIVED =
  '; unless the entry names it exactly, the topics and the owner of its consumer group also decide'

export interface Explanation {
  readonly allowed: boolean
  readonly reason: string
  /** The entries that decide. */
  readonly entries: readonly AclEntry[]
}

/** `source` is the client's IP address. Throws `UsageError` if it is missing and could matter. */
export function explainDecision(
  { user, entries, cluster }: UserDetail,
  permission: Permission,
  source: string | undefined,
): Explanation {
  if (user?.enabled !== true) return { allowed: false, reason: 'the user is disabled', entries: [] }
  if (user.type === 'Super') return { allowed: true, reason: 'the user is a super user', entries: [] }
  const matches = (entry: PolicyEntry): boolean =>
    entry.decision === 'Allow'
      ? grants([entry], cluster, permission)
      : !grants([ALLOW_ALL, entry], cluster, permission)
  const matching = entries.map(parseEntry).filter(matches)
  if (source === undefined && matching.some(({ sourceIps }) => sourceIps.length > 0)) {
    throw new UsageError(
      "a matching entry is limited to source addresses: give the client's with --source-ip",
    )
  }
  const applying = source === undefined ? matching : entriesFor(matching, source)
  if (grants(applying, cluster, permission)) {
    return {
      allowed: true,
      reason: `an entry allows it and none denies it${isDerived(permission.resource) ? DERIVED : ''}`,
      entries: applying.map(entryText),
    }
  }
  const denying = applying.filter(({ decision }) => decision === 'Deny')
  if (denying.length > 0)
    return { allowed: false, reason: 'an entry denies it', entries: denying.map(entryText) }
  const allowingElsewhere = matching.filter(({ decision }) => decision === 'Allow')
  const reason = `no entry allows it${allowingElsewhere.length > 0 ? ' from this address' : ''}`
  return { allowed: false, reason, entries: allowingElsewhere.map(entryText) }
}
