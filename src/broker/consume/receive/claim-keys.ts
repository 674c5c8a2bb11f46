/**
 * The key that a receive claims under. The state machine applies a key once, so a claim that gets no messages uses its
 * key up. The next key is derived from it, so that a retry or a release on any leader still finds the receive's claims.
 */
import { hash, randomBytes } from 'node:crypto'
import type { RequestKey } from '../../machine/commands.ts'
import { GRACE_MARK, hasGraceMark } from '../../machine/consume/dead-letters/last-attempt-grace.ts'
import type { MachineView } from '../../machine/machine-view.ts'

/** Bounds the search for a client that reuses one attempt id. Claims under later keys are not found, and expire. */
const KEYS_MAX = 8

/** The key under which the request holds claims, or else the one for its next claim. */
export function claimKeyOf(view: MachineView, requestKey: RequestKey): RequestKey {
  let key = requestKey
  for (let count = 1; view.isClaimKeyUsedUp(key); count++) {
    key = count === KEYS_MAX ? randomBytes(key.byteLength) : nextKey(key)
    if (hasGraceMark(requestKey)) key.set(GRACE_MARK)
    if (count === KEYS_MAX) break
  }
  return key
}

/** The key of a receive whose client may acknowledge late (`last-attempt-grace.ts`). */
export function keyWithGrace(requestKey: RequestKey): RequestKey {
  const key = nextKey(requestKey)
  key.set(GRACE_MARK)
  return key
}

function nextKey(key: RequestKey): RequestKey {
  return hash('sha256', key, 'buffer').subarray(0, key.byteLength)
}
