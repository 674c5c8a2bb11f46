/**
 * Broker builds with one known bug each, and the short run that exposes it. They test the checkers: every bug must be
 * detected, and by the expected violation.
 */
import type { SourceEdit } from '../builds/sources.ts'

export interface Broken {
  readonly name: string
  /** What the build does wrong, in a sentence. */
  readonly bug: string
  readonly mutants: readonly SourceEdit[]
  /** Names as on the command line. Each fault is injected once per mention. No workload means a multi-group run. */
  readonly workload?: string
  readonly nemesis: string
  readonly startNear?: string
  /** The pattern that one of the reported violations must match. */
  readonly shows: RegExp
}

type Change = readonly [file: string, from: string, to: string]

export const BROKEN: readonly Broken[] = [
  {
    name: 'ack-before-fsync',
    bug: 'messages are acknowledged before they are on a disk',
    mutants: changes(
      ['store/node-disk.ts', '(isDurable ? DURABLE_WRITES : 0)', '0'],
      ['dledger/log/disk-log.ts', 'this.#mark.advance(this.#end)', ''],
    ),
    workload: 'offsets',
    // A cut loses nothing if the torn write of one member happens to keep all its sectors.
    nemesis: 'power-cut-all,power-cut-all,power-cut-all',
    // "did not settle": all members know that a record existed, and wait for a peer that still has it.
    shows: /lost|is the place of|did not settle/,
  },
  {
    name: 'votes-for-anybody',
    bug: 'a member votes for one whose log is older than its own',
    mutants: changes([
      'raft/log.ts',
      'if (lastTerm !== this.lastTerm) return lastTerm > this.lastTerm',
      'if (lastTerm >= 0) return lastIndex >= 0',
    ]),
    workload: 'queue',
    // The bug shows only if the stale member is the first to campaign, which is chance in each round.
    nemesis: Array.from({ length: 8 }, () => 'isolate-follower+kill-leader').join(),
    shows: /lost|ended by itself|the states differ/,
  },
  {
    name: 'votes-not-saved',
    bug: 'a member forgets its term and vote when it starts again',
    mutants: changes([
      'dledger/replication/write-lane.ts',
      'if (hardState !== null) await this.#target.saveHardState(hardState)',
      '',
    ]),
    workload: 'offsets',
    nemesis: 'voters-die,voters-die,voters-die',
    shows: /lost|ended by itself|the states differ|did not catch up/,
  },
  {
    name: 'commits-alone',
    bug: 'a leader commits what no other member has',
    mutants: changes([
      'raft/quorum.ts',
      'const index = reached[needed - 1]',
      'const index = reached[needed - needed]',
    ]),
    workload: 'offsets',
    nemesis: 'split-leader,split-leader',
    shows: /lost|ended by itself|is the place of/,
  },
  {
    name: 'dedupe-off',
    bug: 'a message that is sent again is stored again',
    mutants: changes([
      'broker/dedupe/deduplicator.ts',
      'sentCount(command) === 0',
      'sentCount(command) >= 0',
    ]),
    workload: 'dedupe',
    nemesis: 'kill-leader',
    shows: /places or entries doubled/,
  },
  {
    name: 'stale-reads',
    bug: 'a leader answers reads without asking whether it still leads',
    mutants: changes(['raft/read-index.ts', 'if (answered < confirming.round) return', '']),
    workload: 'offsets',
    nemesis: 'leader-oversleeps,leader-oversleeps,leader-oversleeps',
    shows: /stale answers|not linearizable/,
  },
  {
    name: 'claims-lost',
    bug: 'who received what is forgotten when a member starts again',
    mutants: changes(
      [
        'broker/machine/consume/balance.ts',
        'consumer.cursor = end\n  state.rows.touch(consumer)',
        'consumer.cursor = end',
      ],
      // The loader would otherwise notice the stale cursor, and rebuild the tables from the log.
      ['broker/machine/rows/load-rows.ts', 'offset < consumer.cursor && inRange', 'inRange'],
      ['broker/machine/rows/load-rows.ts', ' && lastOffset({ offset, bits }) < consumer.cursor', ''],
      // A claim beyond the stale cursor would fail an assertion before any message is delivered twice.
      ...['const range = new ClaimRange(', 'const claim = new Claim('].map(
        (text): Change => [
          'broker/machine/rows/load-rows.ts',
          text,
          `if (!isDryRun) return state.rows.digest.addRow(row.key, row.value)\n  ${text}`,
        ],
      ),
    ),
    workload: 'queue',
    nemesis: 'kill-all,kill-all,kill-all,kill-all',
    shows: /handed out twice at a time|came again after their ack/,
  },
  {
    name: 'order-forgotten',
    bug: 'messages of one group are handed out whether or not those before them are done',
    mutants: changes(
      [
        'broker/fifo/order-planner.ts',
        'const handedOut = owner === undefined || owner === draft',
        'const handedOut = true',
      ],
      [
        'broker/machine/fifo/ordered-claim.ts',
        '!message.handedOut || lane.parked.count > 0',
        '!message.handedOut',
      ],
      [
        'broker/machine/fifo/ordered-claim.ts',
        'return lane.open.every((open) => batch !== undefined && open.batch === batch)',
        'return batch === undefined || lane.open.length >= 0',
      ],
    ),
    workload: 'fifo',
    nemesis: 'kill-leader',
    shows: /out of (turn|order)/,
  },
  {
    name: 'early-timers',
    bug: 'delayed messages come half a second early',
    mutants: changes(
      ['broker/timer/timer-window.ts', 'waiting.timer.dueMs > now', 'waiting.timer.dueMs > now + 500'],
      ['broker/machine/timer/timer-commands.ts', 'isEarly || ', ''],
    ),
    workload: 'delay',
    nemesis: 'kill-leader',
    shows: /came early/,
  },
  {
    name: 'own-clock',
    bug: 'a leader takes the time of its own clock for that of the group',
    mutants: changes([
      'broker/clock/agreed-time.ts',
      'if (best.length < Math.max(1, quorum)) return undefined',
      'if (quorum > 0) return readings[0]',
    ]),
    workload: 'delay',
    nemesis: 'clock-jump-leader,clock-jump-leader,clock-jump-leader',
    shows: /came early/,
  },
  {
    name: 'rollback-ignored',
    bug: 'a transaction that was rolled back is visible',
    mutants: changes([
      'broker/machine/transaction/transactions.ts',
      "if (resolution === 'commit') {",
      'if (state.now >= 0) {',
    ]),
    workload: 'transactions',
    nemesis: 'kill-leader',
    shows: /half messages seen/,
  },
  {
    name: 'offsets-beside-the-log',
    bug: 'offsets that groups store are not kept with the log and are lost when members start again',
    mutants: changes([
      'broker/machine/consume/offsets/pull-offset-commands.ts',
      'stored.storedAt = state.now\n  state.rows.touch(stored)',
      'stored.storedAt = state.now',
    ]),
    workload: 'offsets',
    nemesis: 'kill-all,kill-all',
    shows: /not linearizable/,
  },
  {
    name: 'unknown-told-as-failed',
    bug: 'a send whose outcome nobody knows is answered as one that did not happen',
    mutants: changes([
      'dledger/replication/proposals.ts',
      "'leadership was lost before the entry committed', 'unknown'",
      "'leadership was lost before the entry committed', 'none'",
    ]),
    workload: 'ledger',
    nemesis: 'one-way-to-leader,one-way-to-leader,one-way-to-leader',
    shows: /from nowhere|doubled/,
  },
  {
    name: 'conditions-ignored',
    bug: 'compare-and-append appends without comparing',
    mutants: changes([
      'broker/machine/ledger/append.ts',
      'place.expectedLast !== null && place.expectedLast !== last',
      'place.expectedLast !== null && place.expectedLast < -last',
    ]),
    workload: 'ledger',
    nemesis: 'kill-leader',
    shows: /was to be entry/,
  },
  {
    name: 'topics-lost',
    bug: 'a topic that was created is forgotten when members start again',
    mutants: changes([
      'broker/machine/rows/load-rows.ts',
      'new Topic(id, name,',
      'new Topic(id, String(id),',
    ]),
    workload: 'topics',
    nemesis: 'kill-all,kill-all',
    shows: /was created, yet/,
  },
  {
    name: 'own-mind',
    bug: 'members put messages into queues of their own choice',
    mutants: changes([
      'broker/machine/catalog/topics.ts',
      'const at = this.nextQueue\n',
      'const at = Math.floor(Math.random() * this.queueList.length)\n',
    ]),
    workload: 'queue',
    nemesis: 'kill-follower',
    shows: /the states differ|ended by itself/,
  },
  {
    name: 'index-wraps',
    bug: 'the search for the segment of a log index wraps at 2^31',
    mutants: changes([
      'dledger/log/log-index.ts',
      'lastNotAbove(this.#parts.length, index,',
      'lastNotAbove(this.#parts.length, index | 0,',
    ]),
    workload: 'conservation',
    nemesis: 'kill-all',
    startNear: '2^31',
    shows: /retention stopped|ended by itself/,
  },
  {
    name: 'no-checkpoint',
    bug: 'the tables cannot be rebuilt once the start of the log is gone',
    mutants: changes([
      'dledger/tables/checkpoint-keeper.ts',
      'if (this.#index >= index) return',
      'if (index >= 0) return void (this.#provenIndex = index)',
    ]),
    workload: 'queue',
    nemesis: 'tables-deleted-all',
    startNear: '2^31',
    shows: /did not settle|ended by itself/,
  },
  {
    name: 'parked-abandoned',
    bug: 'after a restart, retention takes parked FIFO messages for abandoned',
    mutants: changes([
      'broker/machine/rows/load-rows.ts',
      'if (lane.open.length === 0) lane.freeSince = state.timeWithLeader',
      '',
    ]),
    workload: 'conservation',
    // The first kill can precede the flush of the parked rows, and the last one follows retention.
    nemesis: 'kill-all,kill-all,kill-all',
    startNear: '2^31',
    shows: /lost to .*-parked: /,
  },
  {
    name: 'young-trimmed',
    bug: 'retention trims delayed messages by when they were sent, not by when they came due',
    mutants: changes([
      'broker/retention/floor/queue-trimmer.ts',
      'entry.sinceSeconds > 0 ? enqueuedSince',
      'entry.sinceSeconds < 0 ? enqueuedSince',
    ]),
    workload: 'over-budget',
    nemesis: 'kill-follower',
    shows: /lost to .*-delay-late: /,
  },
  {
    name: 'receipts-forgotten',
    bug: 'the packet id of an MQTT publish with QoS 2 is known only to the connection that received it',
    mutants: changes([
      'broker/machine/mqtt/publish.ts',
      'if (receipt === 0) return DONE',
      'if (receipt >= 0) return DONE',
    ]),
    workload: 'mqtt',
    nemesis: 'kill-leader,kill-all',
    shows: /QoS 0 or 2 arrived twice/,
  },
  {
    name: 'commit-only-sends',
    bug: 'a JMS transaction stores its sends without its acknowledgements',
    mutants: changes([
      'broker/machine/amqp/transfers.ts',
      'settle(state, connection, settlements)',
      'settle(state, connection, messages.length > 0 ? [] : settlements)',
    ]),
    workload: 'jms',
    nemesis: 'kill-leader',
    shows: /consumed by two transactions/,
  },
  {
    name: 'writer-not-fenced',
    bug: 'a ledger accepts the token of a deposed writer',
    mutants: changes([
      'broker/machine/ledger/writer-commands.ts',
      'if (token === state.writers.tokenOf(name)) return undefined',
      'if (token >= 0) return undefined',
    ]),
    workload: 'store-elected',
    nemesis: 'kill-leader',
    shows: /Porcupine: .* is not linearizable/,
  },
  {
    name: 'keys-move-early',
    bug: 'FIFO keys move to another broker group before consumers have finished them in the old one',
    mutants: changes([
      'cluster/placement/change-placement.ts',
      'if (reasons.length === 0) break',
      'if (reasons.length >= 0) break',
    ]),
    nemesis: 'add-group,drain-group',
    shows: /out of turn/,
  },
]

function changes(...list: readonly Change[]): readonly SourceEdit[] {
  return list.map(([file, from, to]) => ({ file, from, to }))
}
