/**
 * The kinds of faults. Each begins on a group that is well, and what it returns ends it; then the group heals.
 * Those of one group disturb the same thing and are never at work at the same time.
 */
import { CLOCK_FAULTS } from './clock-faults.ts'
import { DISK_FAULTS } from './disk-faults.ts'
import type { Fault } from './fault.ts'
import { MEMBER_FAULTS } from './member-faults.ts'
import { NETWORK_FAULTS } from './network-faults.ts'
import { PROCESS_FAULTS } from './process-faults.ts'
import { STORAGE_FAULTS } from './storage-faults.ts'
import { VOTE_FAULTS } from './vote-faults.ts'

export const FAULTS: readonly Fault[] = [
  ...PROCESS_FAULTS,
  ...NETWORK_FAULTS,
  ...DISK_FAULTS,
  ...MEMBER_FAULTS,
  ...CLOCK_FAULTS,
  ...VOTE_FAULTS,
  ...STORAGE_FAULTS,
]
