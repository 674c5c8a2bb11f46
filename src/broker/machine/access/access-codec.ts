/** The layouts that the commands and rows of users share. */
import {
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

/**
 * Bit n of `low` stands for `ACTIONS[n]`. Bit 0 of `high` is set for Deny, and its other bits continue `low`.
 * Entries are compared as JSON, so reading keeps the order of keys that `PolicyEntry` has.
 */
export const POLICY_ENTRIES = list32(
  converted<PolicyEntry, Pick<PolicyEntry, 'resource' | 'sourceIps'> & Record<'high' | 'low', number>>(
    struct({
      resource: SELECTOR,
      high: checked(
        U8,
        (high) => actionBits(high, 0) >>> ACTIONS.length === 0,
        'a policy entry has an unknown action',
      ),
      low: U8,
      sourceIps: list32(TEXT),
    }),
    ({ resource, actions, sourceIps, decision }) => {
      const bits = actions.reduce((sum, action) => sum | (1 << ACTIONS.indexOf(action)), 0)
      return {
        resource,
        high: ((bits >>> 8) << 1) | DECISIONS.indexOf(decision),
        low: bits & 0xff,
        sourceIps,
      }
    },
    ({ resource, high, low, sourceIps }) => ({
      resource,
      actions: ACTIONS.filter((_action, bit) => ((actionBits(high, low) >>> bit) & 1) === 1),
      sourceIps,
      decision: (high & 1) === 0 ? 'Allow' : 'Deny',
    }),
  ),
)

function actionBits(high: number, low: number): number {
  return ((high >>> 1) << 8) | low
}
