/**
 * All kinds of faults. Each begins on a healthy broker group and returns the function that ends it; the broker group
 * then recovers. Faults with the same `group` field affect the same resource and are never active together.
 */
import { CLOCK_FAULTS } from './clock-faults.ts'
import { COPY_FAULTS } from './copy-faults.ts'
import { DISK_FAULTS } from './disk-faults.ts'
import type { Fault } from './fault.ts'
import { HALF_WORKING_FAULTS } from './half-working-faults.ts'
import { MEMBER_FAULTS } from './member-faults.ts'
import { NETWORK_FAULTS } from './network-faults.ts'
import { PROCESS_FAULTS } from './process-faults.ts'
import { SPACE_FAULTS } from './space-faults.ts'
import { STORAGE_FAULTS } from './storage-faults.ts'
import { VOTE_FAULTS } from './vote-faults.ts'

/** The faults that work with any workload. */
export const CAMPAIGN_FAULTS: readonly Fault[] = [
  ...PROCESS_FAULTS,
  ...NETWORK_FAULTS,
  ...DISK_FAULTS,
  ...MEMBER_FAULTS,
  ...CLOCK_FAULTS,
  ...VOTE_FAULTS,
  ...COPY_FAULTS,
  ...STORAGE_FAULTS,
  ...HALF_WORKING_FAULTS,
]

export const FAULTS: readonly Fault[] = [...CAMPAIGN_FAULTS, ...SPACE_FAULTS]
