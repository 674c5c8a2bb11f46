/** All written mutants. Each proves that a simulator or a checker can fail; `npm run mutate` measures the other tests. */
import { BROKER_MUTANTS } from './broker-mutants.ts'
import { CHECKER_MUTANTS } from './checker-mutants.ts'
import { CLIENT_MUTANTS } from './client-mutants.ts'
import { CONSERVATION_MUTANTS } from './conservation-mutants.ts'
import { DELIVERY_MUTANTS } from './delivery-mutants.ts'
import { DIRECTED_MUTANTS } from './directed-mutants.ts'
import { DRAIN_MUTANTS } from './drain-mutants.ts'
import { FENCE_MUTANTS } from './fence-mutants.ts'
import { INDEX_MUTANTS } from './index-mutants.ts'
import type { Mutant } from './mutant.ts'
import { NODE_MUTANTS } from './node-mutants.ts'
import { OPERATOR_MUTANTS } from './operator-mutants.ts'
import { RAFT_MUTANTS } from './raft-mutants.ts'
import { REJOIN_MUTANTS } from './rejoin-mutants.ts'
import { SITE_MUTANTS } from './site-mutants.ts'

export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...NODE_MUTANTS,
  ...BROKER_MUTANTS,
  ...DRAIN_MUTANTS,
  ...CHECKER_MUTANTS,
  ...DIRECTED_MUTANTS,
  ...FENCE_MUTANTS,
  ...INDEX_MUTANTS,
  ...CONSERVATION_MUTANTS,
  ...SITE_MUTANTS,
  ...DELIVERY_MUTANTS,
  ...CLIENT_MUTANTS,
  ...OPERATOR_MUTANTS,
  ...REJOIN_MUTANTS,
]
