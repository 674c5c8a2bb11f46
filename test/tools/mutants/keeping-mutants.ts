/** Violations of the rule of keeping that the keeping ring finds. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const KEEPING_MUTANTS: readonly Mutant[] = [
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
]
