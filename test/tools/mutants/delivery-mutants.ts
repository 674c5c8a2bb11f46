/** Violations of the rules of keeping and retention that the delivery ring and its scripts find. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const DELIVERY_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/machine/retention/first-reader.ts', 'keeping', [
    [
      'lets the start or filter of a first reader release waiting messages',
      'if (start === end) return',
      'if (start <= end) return',
    ],
  ]),
  ...mutantsOf('broker/machine/subscription/start.ts', 'keeping', [
    ['lets a first read override a declared start', 'rewound.length === 0', 'rewound.length >= 0'],
  ]),
  ...mutantsOf('broker/retention/keeping/releaser.ts', 'keeping', [
    [
      'releases messages without the subscriptions of another broker group',
      'heldBack.has(topic.id)',
      'heldBack.has(-topic.id)',
    ],
  ]),
  ...mutantsOf('broker/retention/keeping/unowned-search.ts', 'keeping', [
    [
      'keeps the waiting messages that a reader has consumed',
      'range.start < range.end',
      'range.start > range.end',
    ],
  ]),
  ...mutantsOf('broker/retention/overdue/overdue-messages.ts', 'keeping', [
    ['trims the messages that a reader is owed', 'Math.min(first, start))', 'Math.max(first, start))'],
    [
      'holds overdue messages past a hard limit',
      'Math.max(owedFrom, hardEnd)',
      'Math.max(owedFrom, 0 * hardEnd)',
    ],
  ]),
  ...mutantsOf('broker/retention/overdue/overdue-account.ts', 'keeping', [
    ['lets a progressing holder yield', '=> this.isAbsent(holder))', '=> holder.progressedAt >= 0)'],
    ['lets no holder yield', 'if (bytes > bytesMax)', 'if (bytes < 0 * bytesMax)'],
  ]),
  ...mutantsOf('broker/retention/overdue/holders.ts', 'keeping', [
    [
      'deletes unread dead letters by age',
      'forwards.length === 0 && !groups',
      'forwards.length < 0 && !groups',
    ],
  ]),
  ...mutantsOf('broker/machine/subscription/progress.ts', 'keeping', [
    ['takes a poll for progress', '?.omitsProgress ? lastUseOf', '?.omitsProgress !== false ? lastUseOf'],
  ]),
  ...mutantsOf('broker/retention/floor/floor-raiser.ts', 'keeping', [
    [
      'leaves overdue messages in flight below the floor',
      'yield* this.#options.overdue.stranded(yielding)',
      'if (yielding.size < 0) yield* this.#options.overdue.stranded(yielding)',
    ],
  ]),
  ...mutantsOf('broker/retention/keeping/retained-budget.ts', 'keeping', [
    ['lets a slow reader fill the disk', '|| this.#fillsDisk(id)', '|| this.#fillsDisk(-id)'],
  ]),
  ...mutantsOf('broker/machine/retention/release-mark.ts', 'keeping', [
    [
      'applies a trim that was planned before a replay',
      'if (owedFrom === undefined) return false',
      'if (owedFrom === undefined || owedFrom >= 0) return false',
    ],
  ]),
  ...mutantsOf('broker/machine/consume/offsets/reset-offsets.ts', 'year', [
    [
      'destroys a held backlog in a reset to the earliest message',
      'const keepsHeld = !LEGACY_CLAIMS[state.level]?.resetDropsHeld',
      'const keepsHeld = LEGACY_CLAIMS[state.level]?.resetDropsHeld === true',
    ],
  ]),
  ...mutantsOf('broker/machine/catalog/topic-start.ts', 'year', [
    [
      'lets a default group skip what a topic kept for it',
      'isKept ? firstKept(queue) : undefined',
      'queue.keptFrom < 0 ? firstKept(queue) : undefined',
    ],
    [
      'starts a default group differently in each queue after a purge',
      '(isWhole ? queue.minOffset :',
      '(isWhole || queue.minOffset === 0 ? queue.minOffset :',
    ],
  ]),
  ...mutantsOf('broker/machine/retention/keeping.ts', 'year', [
    [
      'does not count a forward as a reader',
      '.filter(({ from }) => from === topic.id)',
      '.filter(({ from }) => from < 0)',
    ],
  ]),
  ...mutantsOf('broker/retention/keeping/releaser.ts', 'year', [
    [
      'lets a late reader make consumed history kept again',
      'if (moving.length > 0)',
      'if (moving.length < 0)',
    ],
  ]),
  ...mutantsOf('broker/retention/keeping/quota-account.ts', 'year', [
    [
      'lets a lower retention time stop the senders of other topics',
      'return overrunsOf(holdings, quota)',
      'return overrunsOf(holdings.slice(0, 0), quota)',
    ],
  ]),
  ...mutantsOf('health/status/verdict/status-verdict.ts', 'year', [
    [
      'hides the topic of an overrun from the status',
      '...quotaFindings(leader),',
      '...quotaFindings(leader).slice(0, 0),',
    ],
  ]),
  ...mutantsOf('broker/query/index-reclaimer.ts', 'year', [
    [
      'lets a few kept messages pin the index for a year',
      '    await exclusively(() => store.replace',
      '    if (ends.size === 0) await exclusively(() => store.replace',
    ],
  ]),
  ...mutantsOf('broker/retention/space/size-limit.ts', 'year', [
    [
      'lets a kept backlog defeat the size limit',
      'const LIVE_SLACK_SHARE = 1 / 8',
      'const LIVE_SLACK_SHARE = 1',
    ],
  ]),
  ...mutantsOf('broker/retention/topic-purge.ts', 'year', [
    [
      'purges held messages without announcing them',
      'heldMessages: new HeldMessages(view)',
      'heldMessages: 0 * new HeldMessages(view)',
    ],
  ]),
  ...mutantsOf('broker/subscription/subscription-sync.ts', null, [
    [
      'deletes without asking a broker group that has just returned',
      'const peers = [...this.#currentPeers()]\n',
      "const peers = [...this.#currentPeers()].filter(([, peer]) => peer.failure === '')\n",
    ],
  ]),
]
