/** Bugs of the rejoin after a restore or a failover. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const REJOIN_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('cluster/growth/freshness.ts', null, [
    [
      'lets the first group prevail after a failover of all groups',
      'isRecovered(group) ? (group.forkTimeMs ?? 0) : group.restoredStateMs',
      'isRecovered(group) ? 1e15 : group.restoredStateMs',
    ],
    [
      'overwrites the later change of a user in a rejoin',
      '> rivalMs + CLOCK_MARGIN_MS',
      '> rivalMs + Infinity',
    ],
    [
      'lets a kept former topic prevail in the next rejoin',
      'return mayPrevail && isRecreated',
      'return !mayPrevail && isRecreated',
    ],
  ]),
  ...mutantsOf('cluster/growth/catch-up.ts', null, [
    [
      'deletes the messages of a recreated topic in a rejoin',
      'isOutdated(inventory) && !mayHoldMessages(copy)',
      'isOutdated(inventory)',
    ],
    [
      'shortens the retention of stored messages in a rejoin',
      'const topic = { ...wanted, ...kept }',
      'const topic = wanted',
    ],
  ]),
  ...mutantsOf('cluster/growth/catalog-copy.ts', null, [
    [
      'cannot rejoin after a consumer group was created again as FIFO',
      "refusalOf(['GROUP_EXISTS'],",
      'refusalOf([],',
    ],
  ]),
  ...mutantsOf('cluster/growth/join-plan.ts', null, [
    [
      'lets a group prevail that failed over during its rejoin',
      '!(isRejoining(group) && isRecovered(group))',
      'isRejoining(group) || isOutdated(group)',
    ],
  ]),
  ...mutantsOf('cluster/growth/join.ts', null, [
    [
      'does not print the changes of an interrupted rejoin',
      "    synced = await reference.call('Sync', { dryRun: true })\n",
      '',
    ],
  ]),
  ...mutantsOf('cluster/growth/drain.ts', null, [
    [
      'drains ordered keys into a former topic',
      '(group) => !former.includes(group)',
      '() => former.length >= 0',
    ],
  ]),
  ...mutantsOf('cluster/growth/extend.ts', null, [
    [
      'extends no topic while a former topic is kept',
      'formerCopyOf(topic) === undefined',
      'topic !== undefined',
    ],
  ]),
]
