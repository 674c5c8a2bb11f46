/** Bugs in the administration of clusters, in `status` and in backups. */
import { mutantsOf } from './mutant.ts'

export const ADMIN_MUTANTS = [
  ...mutantsOf('ops/debug/bundle.ts', null, [
    [
      'lets an endpoint choose a path outside the debug bundle',
      "endpoint.replaceAll(/[^\\w.-]/g, '_')",
      'endpoint',
    ],
  ]),
  ...mutantsOf('admin/list-page.ts', null, [
    ['repeats the last row of a page on the next', 'compare(place, after) <= 0', 'compare(place, after) < 0'],
  ]),
  ...mutantsOf('frontends/mqtt/admin/mqtt-admin.ts', null, [
    [
      'deletes retained messages in a dry run',
      'if (!dryRun) await',
      'if (!dryRun || steps.length > 0) await',
    ],
  ]),
  ...mutantsOf('cli/completion/command-tree.ts', null, [
    [
      'completes no options after the alias of a command',
      '[child.name(), ...child.aliases()]',
      '[child.name()]',
    ],
  ]),
  ...mutantsOf('cluster/fan-out/fan-out.ts', null, [
    [
      'calls a partial change one without effect',
      "parts.length === 0 && failed.every(({ error }) => error.outcome === 'none')",
      "failed.every(({ error }) => error.outcome === 'none')",
    ],
    [
      'creates new topics in a draining group',
      'named.length > 0 || active.length === 0 ? groups : active',
      'named.length > 0 || active.length >= 0 ? groups : active',
    ],
  ]),
  ...mutantsOf('cluster/fan-out/topics.ts', null, [
    [
      'takes the oldest placement of a topic for the latest',
      'other.epoch - one.epoch',
      'one.epoch - other.epoch',
    ],
    [
      'deletes a topic in a group to which its keys are moving',
      '[...placement.brokerGroups, ...placement.nextBrokerGroups]',
      '[...placement.brokerGroups]',
    ],
  ]),
  ...mutantsOf('cluster/fan-out/topic-creation.ts', null, [
    [
      'opens a closed topic in a further group',
      'Object.keys(rules).length === 0',
      'rules.retentionMs === undefined',
    ],
  ]),
  ...mutantsOf('cluster/fan-out/forwards.ts', null, [
    ['forwards between topics with different placements', 'fromOwners !== toOwners', "fromOwners === ''"],
  ]),
  ...mutantsOf('cluster/fan-out/consumer-groups.ts', null, [
    ['redrives its whole limit in every group', 'max: max - moved', 'max'],
  ]),
  ...mutantsOf('cluster/growth/catch-up.ts', null, [
    [
      'keeps a revoked user in a restored group',
      'names.length === 0 || own.users.length === 0',
      'names.length === 0 || own.users.length > 0',
    ],
    ['keeps an old secret in a restored group', 'onlyMissing: false', 'onlyMissing: true'],
    [
      'subscribes no reader to a topic that a rejoin creates',
      'placement, readers }',
      'placement, readers: [] }',
    ],
    ['takes a placement from a restored group', 'this.#currentTopics.get(name) ?? topic', 'topic'],
  ]),
  ...mutantsOf('cluster/growth/join-plan.ts', null, [
    ['lets the oldest backup prevail', 'stateTimeOf(b) - stateTimeOf(a)', 'stateTimeOf(a) - stateTimeOf(b)'],
  ]),
  ...mutantsOf('cluster/growth/sync.ts', null, [
    [
      'spreads the state of a restored group',
      "  requireCurrent(survey.own, 'synchronize')\n",
      "  if (dryRun) requireCurrent(survey.own, 'synchronize')\n",
    ],
  ]),
  ...mutantsOf('cluster/growth/leader-steps.ts', null, [
    ['repairs a forward without the stored messages', "start: 'earliest'", "start: 'latest'"],
  ]),
  ...mutantsOf('cluster/growth/topic-copy.ts', null, [
    [
      'copies only the first forward of a chain',
      '      reached.add(forward.to)\n',
      '      reached.add(forward.from)\n',
    ],
  ]),
  ...mutantsOf('cluster/growth/drain.ts', null, [
    [
      'drains the only group that has a topic',
      'copies.has(group) && ![...copies.keys()].some(isAlternative)',
      'copies.has(group) && copies.size === 0',
    ],
  ]),
  ...mutantsOf('cluster/placement/change-placement.ts', null, [
    [
      'moves keys without waiting for the consumers',
      'if (reasons.length === 0) break',
      'if (reasons.length >= 0) break',
    ],
    [
      'overlooks a consumer group that has not reached the old owner',
      'retained > 0 && !present.has(name)',
      'retained > 0 && present.has(name)',
    ],
  ]),
  ...mutantsOf('health/status/cluster-findings.ts', null, [
    [
      'reports a forward as missing in a group of an earlier version',
      '?.includes(target) === false',
      '?.includes(target) !== true',
    ],
    [
      'reports the backup of a restored group as drift',
      'catalog == null || awaitsRejoin(other)',
      'catalog == null',
    ],
  ]),
  ...mutantsOf('health/status/cluster-verdict.ts', null, [
    ['calls a group with drift healthy', 'faults.length > 0', 'faults.length > 1'],
    [
      'lists a restored group twice',
      'awaitsRejoin(successor)) return true',
      'awaitsRejoin(successor)) return false',
    ],
  ]),
  ...mutantsOf('health/status/status-visibility.ts', null, [
    [
      'shows the target of a forward to a caller who may not list it',
      'topic.forwards.topics.filter((name) => caller.seesTopic(name))',
      'topic.forwards.topics',
    ],
  ]),
  ...mutantsOf('ops/drill/drill-steps.ts', null, [
    ['passes a drill whose partition had no effect', '>= cutPairs, REACTION_MS_MAX', '>= 0, REACTION_MS_MAX'],
    ['passes a drill in which the majority accepts no send', '() > acknowledged,', '() >= acknowledged,'],
  ]),
  ...mutantsOf('health/monitor/catalog-drift.ts', null, [
    [
      'hides a missing forward from the console',
      'a.forwards?.topics.join() === b.forwards?.topics.join()',
      'a.forwards?.topics.join() === a.forwards?.topics.join()',
    ],
  ]),
  ...mutantsOf('backup/backup-restore.ts', null, [
    [
      'restores tables with another digest',
      'index === manifest.appliedIndex && digest',
      'index === manifest.appliedIndex || digest',
    ],
    ['forgets how recent a backup was', 'return machine.now', 'return 0'],
  ]),
  ...mutantsOf('backup/backup-directory.ts', null, [
    [
      'prunes a complete backup in favor of a damaged one',
      'complete.findLast(({ savedAtMs })',
      'backups.findLast(({ savedAtMs })',
    ],
    ['prunes a log file that a kept backup needs', 'file.last >= first &&', 'file.first > last - 2 &&'],
    ['takes a truncated log file for a whole one', 'file?.bytes === size', 'file !== undefined'],
  ]),
  ...mutantsOf('backup/backup-online.ts', null, [
    [
      'continues the backup of another history',
      'parsed.header.headerCrc === chain ?',
      'parsed.header.headerCrc >= 0 ?',
    ],
  ]),
  ...mutantsOf('backup/backup-check.ts', null, [
    [
      'accepts a backup whose log has a gap',
      '!follows || position >= end',
      '(!follows && bytes === 0) || position >= end',
    ],
  ]),
]
