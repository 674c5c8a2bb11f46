/**
 * @generated from proto/dledger/v1/ by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

export const WhenFull = {
  /** Appends are refused as LIMIT_REACHED until a trim or age makes room. */
  WHEN_FULL_REFUSE: 0,
  WHEN_FULL_DROP_OLDEST: 1,
} as const
