/** The layouts that the commands and rows of users share. */
import {
  type Action,
  ACTIONS,
  type PolicyEntry,
  RESOURCE_PATTERNS,
  RESOURCE_TYPES,
  type ResourceSelector,
} from '../../../base/access/access.ts'
import { checked, choice, converted, list32, struct, TEXT, U8 } from '../../../base/encoding/layout.ts'

export const USER_TYPES = ['Normal', 'Super'] as const
export const DECISIONS = ['Allow', 'Deny'] as const

export const SELECTOR = struct<ResourceSelector>({
  type: choice(RESOURCE_TYPES),
  pattern: choice(RESOURCE_PATTERNS),
  name: TEXT,
})

/** Bit n stands for `ACTIONS[n]`. */
const ACTION_BITS = converted<readonly Action[], number>(
  checked(U8, (bits) => bits >>> ACTIONS.length === 0, 'a policy entry has an unknown action'),
  (actions) => actions.reduce((bits, action) => bits | (1 << ACTIONS.indexOf(action)), 0),
  (bits) => ACTIONS.filter((_action, bit) => ((bits >>> bit) & 1) === 1),
)

/** Entries are compared as JSON, so reading keeps the order of keys that `PolicyEntry` has. */
export const POLICY_ENTRIES = list32(
  converted<PolicyEntry, PolicyEntry>(
    struct({
      resource: SELECTOR,
      decision: choice(DECISIONS),
      actions: ACTION_BITS,
      sourceIps: list32(TEXT),
    }),
    (entry) => entry,
    ({ resource, actions, sourceIps, decision }) => ({ resource, actions, sourceIps, decision }),
  ),
)
