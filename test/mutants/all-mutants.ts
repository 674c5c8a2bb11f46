/** All mutants. */
import { ACCOUNT_MUTANTS } from './account-mutants.ts'
import { ADMIN_MUTANTS } from './admin-mutants.ts'
import { AMQP_MUTANTS } from './amqp-mutants.ts'
import { BRIDGE_MUTANTS } from './bridge-mutants.ts'
import { BROKER_MUTANTS } from './broker-mutants.ts'
import { CLASSIC_MUTANTS } from './classic-mutants.ts'
import { DURABILITY_MUTANTS } from './durability-mutants.ts'
import { CONSERVATION_MUTANTS } from './conservation-mutants.ts'
import { DISK_SPACE_MUTANTS } from './disk-space-mutants.ts'
import { FILTER_MUTANTS } from './filter-mutants.ts'
import { FILES_MUTANTS } from './files-mutants.ts'
import { FRONT_END_MUTANTS } from './front-end-mutants.ts'
import { GROWTH_MUTANTS } from './growth-mutants.ts'
import { LEDGER_MUTANTS } from './ledger-mutants.ts'
import { LITE_MUTANTS } from './lite-mutants.ts'
import { MEMBER_MUTANTS } from './member-mutants.ts'
import type { Mutant } from './mutant.ts'
import { RAFT_MUTANTS } from './raft-mutants.ts'
import { REPEAT_MUTANTS } from './repeat-mutants.ts'
import { RETENTION_MUTANTS } from './retention-mutants.ts'
import { REQUEST_MUTANTS } from './request-mutants.ts'
import { SERVICE_MUTANTS } from './service-mutants.ts'
import { SETTINGS_MUTANTS } from './settings-mutants.ts'
import { SITE_MUTANTS } from './site-mutants.ts'
import { SKIP_MUTANTS } from './skip-mutants.ts'
import { STATE_MUTANTS } from './state-mutants.ts'

export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...ADMIN_MUTANTS,
  ...BROKER_MUTANTS,
  ...BRIDGE_MUTANTS,
  ...DURABILITY_MUTANTS,
  ...GROWTH_MUTANTS,
  ...CONSERVATION_MUTANTS,
  ...DISK_SPACE_MUTANTS,
  ...RETENTION_MUTANTS,
  ...LITE_MUTANTS,
  ...CLASSIC_MUTANTS,
  ...LEDGER_MUTANTS,
  ...FILES_MUTANTS,
  ...FRONT_END_MUTANTS,
  ...FILTER_MUTANTS,
  ...SERVICE_MUTANTS,
  ...SETTINGS_MUTANTS,
  ...ACCOUNT_MUTANTS,
  ...SITE_MUTANTS,
  ...SKIP_MUTANTS,
  ...STATE_MUTANTS,
  ...MEMBER_MUTANTS,
  ...REPEAT_MUTANTS,
  ...REQUEST_MUTANTS,
  ...AMQP_MUTANTS,
]
