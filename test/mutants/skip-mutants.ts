/** Bugs that skip or destroy messages without a report. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const SKIP_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/consume/group-start.ts', 'service', [
    [
      'silently skips what a purged queue got between the creation of a group and its first receive',
      'policy.time : readFrom',
      'policy.time : undefined',
    ],
  ]),
  ...mutantsOf('broker/machine/amqp/jms-groups.ts', 'service', [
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
]
