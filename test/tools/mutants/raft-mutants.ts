/** Bugs of Raft that the core ring of the simulator finds. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const RAFT_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('raft/leader.ts', 'log', [
    [
      'counts itself before its disk',
      'voter === core.id ? durableIndex',
      'voter === core.id ? core.log.lastIndex',
      27,
    ],
  ]),
  ...mutantsOf('raft/follower.ts', 'log', [
    ['acknowledges before its disk', 'return durable < verified ? durable : verified', 'return verified', 24],
    [
      'commits as far as its own log',
      'message.commitIndex < verified ? message.commitIndex : verified',
      'message.commitIndex < core.log.lastIndex ? message.commitIndex : core.log.lastIndex',
      21,
    ],
    [
      'cuts without a conflict',
      'if (!core.log.matches(entry.index, entry.term)) break',
      'if (entry.index > 0) break',
      19,
    ],
    [
      'skips the check of the entry before',
      '!log.matches(message.prevIndex, message.prevTerm)',
      'message.prevIndex > log.lastIndex',
    ],
  ]),
  ...mutantsOf('raft/election.ts', 'log', [
    [
      'votes before its disk',
      'sendWhenDurable(from, reply, core.hardStateDurable)',
      'sendWhenDurable(from, reply, true)',
    ],
    [
      'votes for a shorter log',
      'message.term === core.term && free && core.log.isUpToDate(message.lastIndex, message.lastTerm)',
      'message.term === core.term && free',
      5,
    ],
    [
      'votes twice in a term',
      'core.votedFor === from || (',
      'core.votedFor === from || core.leader === 0 || (',
      8,
    ],
  ]),
  ...mutantsOf('raft/quorum.ts', 'log', [
    ['takes any answer for a vote', 'granted ? yes :', 'voter > 0 ? yes :'],
    [
      'takes less than half of the voters for a majority',
      'Math.floor(voterCount / 2) + 1',
      'Math.floor(voterCount / 2)',
    ],
  ]),
  ...mutantsOf('raft/core.ts', 'log', [
    [
      'applies before its disk',
      'return this.#commitIndex < durable ? this.#commitIndex : durable',
      'return this.#commitIndex',
      30,
    ],
  ]),
  ...mutantsOf('raft/ready.ts', 'log', [
    ['does not write its term and vote', 'this.#hardStateChanged ? end.hardState : null', 'null'],
    ['does not cut on the disk', 'truncateFrom: this.#truncateFrom,', 'truncateFrom: null,'],
  ]),
  ...mutantsOf('raft/change.ts', 'log', [
    [
      'never leaves the old voters',
      'if (!isJoint(current) || latest.index > core.commitIndex) return',
      'if (core.term > 0) return',
    ],
  ]),
  ...mutantsOf('admin/member-changes.ts', null, [
    ['never abandons a site switch', 'mayAbandon: true', 'mayAbandon: false'],
  ]),
  ...mutantsOf('health/status/verdict/interrupted-switch.ts', null, [
    [
      'advises the target of an abandoned switch to fail over',
      'formerIds.length - stalled.length < needed',
      'stalled.length >= 0',
    ],
  ]),
  ...mutantsOf('raft/snapshot.ts', 'log', [
    ['never offers a state', '|| !progress.mustRestore(index)', '|| index > 0', 43],
  ]),
]
