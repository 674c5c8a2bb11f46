/**
 * The key that a receive claims under. The state machine applies a key once, so a claim that gets no messages uses its
 * key up. The next key is derived from it, so that a retry or a release on any leader still finds the receive's claims.
 */
import { hash, randomBytes } from 'node:crypto'
import type { RequestKey } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'

/** Bounds the search for a client that reuses one attempt id. Claims under later keys are not found, and expire. */
const KEYS_MAX = 8

/** The key under which the request holds claims, or else the one for its next claim. */
export function claimKeyOf(view: MachineView, requestKey: RequestKey): RequestKey {
  let key = requestKey
  for (let count = 1; view.isClaimKeyUsedUp(key); count++) {
    if (count === KEYS_MAX) return randomBytes(key.byteLength)
    key = hash('sha256', key, 'buffer').subarray(0, key.byteLength)
  }
  return key
}
