/** Bugs that keep a group from freeing disk space, or hide that its disks are full. */
import type { Mutant } from './mutant.ts'

type Bug = readonly [file: string, bug: string, from: string, to: string]

const BUGS: readonly Bug[] = [
  [
    'broker/retention/floor-raiser.ts',
    'on full disks, copies all live data below the target before it deletes a segment',
    'this.#take(step, expiry)',
    'this.#take({ ...step, end: target }, expiry)',
  ],
  [
    'broker/retention/floor-raiser.ts',
    'on full disks, starts a step without a check for room',
    'if (step.bytes > roomBytes) await',
    'if (step.bytes < 0) await',
  ],
  [
    'dledger/tables/floor-keeper.ts',
    'on full disks, a follower keeps the segments below a floor that it cannot receive',
    'Math.max(machine.floor, this.#released)',
    'machine.floor',
  ],
  [
    'dledger/snapshot/snapshot-offers.ts',
    'on full disks, a follower that refuses a snapshot keeps the leader from deleting segments',
    "if (answer?.type === 'refused') await release(peer)",
    '',
  ],
  [
    'broker/retention/retention.ts',
    'never expires the messages of the newest segment',
    'await this.#trimAged(trimmer, since)',
    '',
  ],
  [
    'health/status/status-verdict.ts',
    'on full disks, calls a group that refuses every send degraded',
    "if (refusesSends(quorum)) return 'refusing sends'",
    '',
  ],
  [
    'client/failover-client.ts',
    'on full disks, reports the error of a dead endpoint',
    'moreInformative(last, error)',
    'error',
  ],
]

export const DISK_SPACE_MUTANTS: readonly Mutant[] = BUGS.map(([file, bug, from, to]) => ({
  bug,
  file,
  from,
  to,
  pitfall: null,
  simulated: file.startsWith('client/') ? null : 'directed',
}))
