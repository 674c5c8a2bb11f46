/** Compares a user between groups, and turns one group's copy into another's. */
import { createHmac, randomBytes } from 'node:crypto'
import type { Decision, PreviousSecret, User } from '../../base/access/access.ts'
import { type AccessCommand, entryKey, type SecretChange } from '../../broker/api/catalog.ts'
import { REQUEST_KEY_BYTES } from '../../broker/api/state.ts'

/** Equal for users with the same type, state, valid secrets and policy. */
export function userDigest(user: User, salt: string, nowMs: number): string {
  const entries = user.entries
    .map((entry) => [entryKey(entry), entry.actions, entry.sourceIps].join(' '))
    .sort()
  const facts = [user.name, user.type, user.isEnabled, user.secret, previousOf(user, nowMs)?.secret, entries]
  return createHmac('sha256', salt).update(JSON.stringify(facts)).digest('base64url')
}

/**
 * The commands that make `current` equal to `wanted`. The order ensures that no intermediate policy grants what neither the old
 * nor the new one does.
 */
export function commandsToCopy(wanted: User, current: User | undefined, nowMs: number): AccessCommand[] {
  const { name, type: userType, isEnabled, entries } = wanted
  const head = (): { request: Uint8Array; name: string } => ({
    request: randomBytes(REQUEST_KEY_BYTES),
    name,
  })
  const update = (secretChange: SecretChange): AccessCommand => ({
    type: 'updateUser',
    ...head(),
    userType,
    isEnabled,
    secretChange,
  })
  const kept = new Set(entries.map(entryKey))
  const deleteStale = (decision: Decision): AccessCommand[] => {
    const resources = (current?.entries ?? [])
      .filter((entry) => entry.decision === decision && !kept.has(entryKey(entry)))
      .map(({ resource }) => resource)
    return resources.length === 0 ? [] : [{ type: 'deletePolicy', ...head(), resources, decision }]
  }
  const { secret } = wanted
  const create: AccessCommand = {
    type: 'createUser',
    ...head(),
    userType,
    isEnabled,
    secret,
    isBootstrap: false,
  }
  return [
    ...(current === undefined ? [create] : []),
    ...deleteStale('Allow'),
    ...(entries.length === 0 ? [] : [{ type: 'setPolicy', ...head(), entries } as const]),
    ...deleteStale('Deny'),
    ...secretChanges(wanted, nowMs).map(update),
  ]
}

/** The rotations that reproduce a user's secrets. A previous secret can be stored only by setting it and then rotating again. */
function secretChanges(user: User, nowMs: number): SecretChange[] {
  const previous = previousOf(user, nowMs)
  if (previous === undefined) return [{ type: 'rotate', secret: user.secret, graceMs: 0 }]
  const graceMs = previous.expiresAtMs === undefined ? null : previous.expiresAtMs - nowMs
  return [
    { type: 'rotate', secret: previous.secret, graceMs: 0 },
    { type: 'rotate', secret: user.secret, graceMs },
  ]
}

function previousOf({ previousSecret }: User, nowMs: number): PreviousSecret | undefined {
  return (previousSecret?.expiresAtMs ?? Infinity) > nowMs ? previousSecret : undefined
}
