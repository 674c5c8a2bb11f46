/** Bugs that skip or destroy messages without a report. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const SKIP_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/consume/group-start.ts', 'directed', [
    [
      'silently skips what a purged queue got between the creation of a group and its first receive',
      'policy.time : readFrom',
      'policy.time : undefined',
    ],
  ]),
  ...mutantsOf('broker/machine/amqp/jms-groups.ts', 'directed', [
    [
      'silently skips the backlog of a purged JMS queue whose group was created beforehand',
      'timeOffsets, ...bound }',
      'timeOffsets }',
    ],
  ]),
  ...mutantsOf('broker/lite/lite-operations.ts', null, [
    [
      'silently skips what a lite topic got before the first subscription of an older group',
      'newPositions.length === 0',
      'newPositions.length >= 0',
    ],
  ]),
  ...mutantsOf('broker/consume/cluster-start.ts', null, [
    [
      'silently skips what was sent since another broker group created the consumer group',
      'askedAt, ...times)',
      'askedAt)',
    ],
  ]),
  ...mutantsOf('ops/migrate/old-delays.ts', null, [
    [
      'silently skips the pending retry of a pop consumer in a migration',
      'events.obstacle(obstacle)',
      'void obstacle',
    ],
    ['silently skips the second delay of a message in a migration', '.dueMs}`, one]', '.digest}`, one]'],
  ]),
  ...mutantsOf('ops/migrate/old-cluster.ts', null, [
    [
      'silently skips the old offsets of an online group in a migration',
      'if (!groups.has(group)) continue',
      'if (groups.has(group)) continue',
    ],
  ]),
  ...mutantsOf('ops/migrate/broker-settings.ts', null, [
    ['silently skips other delay levels in a migration', 'delayLevelsOf(target)', 'delayLevelsOf(old)'],
  ]),
  ...mutantsOf('cli/input/confirmation.ts', null, [
    [
      'silently skips the question before a deletion on a terminal',
      'if (lines === undefined) return true',
      'if (lines?.length !== -1) return true',
    ],
  ]),
  ...mutantsOf('broker/machine/timer/time-set-back.ts', null, [
    [
      'silently skips messages for a group that was created while the clocks were ahead',
      'group.createdAt = now',
      '',
    ],
  ]),
]
