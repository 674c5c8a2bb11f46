/**
 * Levels of formats. A command that older programs do not know stops them, so it may stand in the log only once every
 * member knows it: the group then goes up to the level that the command came with, by an `activate` in the log, and
 * never down again. `test/broker/machine/levels.test.ts` lists every kind and version with its level.
 */
import { ACCESS_KINDS } from './access/access-codec.ts'
import { BULK_KINDS } from './bulk/bulk-codec.ts'
import { CLUSTER_KINDS } from './cluster/cluster-codec.ts'
import { CONSUME_KINDS } from './consume/consume-codec.ts'
import { FORWARD_KINDS } from './forward/forward-codec.ts'
import { LITE_KINDS } from './lite/lite-codec.ts'
import { CLASSIC_KINDS } from './classic/classic-codec.ts'

/** What every program knows. A group begins here. */
export const FIRST_LEVEL = 1
/** The highest level that this program knows: one more with each release that brings new kinds or versions. */
export const NEWEST_LEVEL = 9

/** From here on there are topics of type LITE. */
export const LITE_LEVEL = 2
/** From here on entries say how long nobody led (`entry-codec.ts`), and claims do not count that time. */
export const PAUSES_LEVEL = 3
/** From here on four times as many repeated messages are known (`dedupe.ts`). */
export const WIDE_DEDUPE_LEVEL = 3
/** From here on lite topics know since when nobody needs them, and those with places stay longer (`lite-idle.ts`). */
export const LITE_IDLE_LEVEL = 3
/** From here on a group that left its lite topics after dead letters came back to it can read them again. */
export const LITE_RETURN_LEVEL = 3
/** From here on what another machine in the log needs can be appended again above a rising floor. */
export const PART_MOVES_LEVEL = 3

/**
 * From here on a trim keeps what fifo groups have parked, only what is to be parked takes room for parked messages, and
 * of a lane that comes again only what was parked takes room in flight. No kind came with it: what is applied before it
 * means what it meant.
 */
export const ORDER_LEVEL = 3

/** From here on large deletions and offset resets (`bulk-operation.ts`), floors, trims and ledger expiries go in steps. */
export const BULK_LEVEL = 5
/** From here on a group reads a topic from the start that was deleted under it and created again (`deleted-topics.ts`). */
export const RECREATED_TOPICS_LEVEL = 5
/** From here on no 32-bit id is given out past its limit, and the page numbers of parked messages stay below 2^53. */
export const COUNTER_LIMITS_LEVEL = 5
/** From here on the log holds the grace period after an outage (`grace.ts`) and counts what retention removes (`losses.ts`). */
export const RETENTION_LEVEL = 5
/** From here on entries can set log time back (`time-set-back.ts`). */
export const SET_BACK_LEVEL = 5

/** From here on the log holds users and their policies (`access/`). */
export const ACCESS_LEVEL = 6

/** From here on the log holds the broker groups of a cluster and the placements of topics (`cluster/`). */
export const CLUSTER_LEVEL = 7

/** From here on the log holds what clients of the Remoting protocol need (`classic/`). */
export const CLASSIC_LEVEL = 8

/** From here on `apply` follows the rules for retention, deletion and age that docs/reference/machine-formats.md lists. */
export const INTEGRITY_LEVEL = 9

/** The newest version of the kinds that have more than one. */
export const NEWEST_VERSIONS: Readonly<Record<number, number>> = {
  1: 2,
  3: 4,
  5: 2,
  9: 2,
  10: 3,
  19: NEWEST_LEVEL,
  20: 2,
  21: 3,
  28: 2,
  29: 2,
  30: 2,
}

/** Of the kinds that came later: the level of each version, from version 1 on. */
const LEVELS: Readonly<Record<number, readonly number[]>> = {
  // createTopic, createGroup, changeInvisible, release, updateTopic and updateGroup: their numbers are in a file that needs this one.
  1: [1, 4],
  3: [1, 1, 2, 4],
  // contact.
  5: [1, CLUSTER_LEVEL],
  9: [1, 2],
  10: [1, 1, BULK_LEVEL],
  20: [1, 4],
  21: [1, 2, 4],
  // fire, recall and moveTimers.
  28: [1, CLASSIC_LEVEL],
  29: [1, CLASSIC_LEVEL],
  30: [1, CLASSIC_LEVEL],
  [CONSUME_KINDS.expire]: [2],
  [FORWARD_KINDS.startForward]: [2],
  [FORWARD_KINDS.forward]: [2],
  [FORWARD_KINDS.stopForward]: [2],
  [LITE_KINDS.openLite]: [2],
  [LITE_KINDS.syncLite]: [2],
  [LITE_KINDS.dropLite]: [2],
  [BULK_KINDS.bulkStep]: [BULK_LEVEL],
  // reclaimGroups.
  90: [INTEGRITY_LEVEL],
  // setLeases.
  94: [INTEGRITY_LEVEL],
  // setGrace.
  58: [RETENTION_LEVEL],
  ...Object.fromEntries(Object.values(ACCESS_KINDS).map((kind) => [kind, [ACCESS_LEVEL]])),
  ...Object.fromEntries(Object.values(CLUSTER_KINDS).map((kind) => [kind, [CLUSTER_LEVEL]])),
  ...Object.fromEntries(Object.values(CLASSIC_KINDS).map((kind) => [kind, [CLASSIC_LEVEL]])),
  // moveEntries, of the ledgers.
  69: [PART_MOVES_LEVEL],
}

/** The level that a group must have before the command, an encoded one, may stand in its log. */
export function levelOf({ chunks: [head] }: { readonly chunks: readonly Uint8Array[] }): number {
  const [kind = 0, version = 1] = head ?? []
  return LEVELS[kind]?.[version - 1] ?? FIRST_LEVEL
}
