/** Declares the commands of retention and compaction. */
import {
  BYTES32,
  choice,
  FLAG,
  list32,
  optional,
  struct,
  TEXT,
  U32,
  U64,
} from '../../../base/encoding/layout.ts'
import type { CommandTable } from '../codec/declaration.ts'
import { movedMessages, OFFSET, POSITION } from '../codec/fields.ts'
import type { MovedItem } from '../commands.ts'
import {
  COMPACTION_LEVEL,
  FIRST_LEVEL,
  MERGE_MOVED_LEVEL,
  OVERDUE_LEVEL,
  PASS_FLOOR_LEVEL,
  RELEASE_MARK_LEVEL,
  RETENTION_GRACE_LEVEL,
  SUBSCRIPTIONS_LEVEL,
} from '../levels.ts'
import { compact, dropPages, endStranded, floor, passFloor, trim } from './floor.ts'
import { mergeMoved } from './merge-moved.ts'
import { moveUp } from './move-up.ts'
import { purge } from './purge.ts'
import { type TrimmedQueue, UNCONSUMED_ENDS, type ReleasedQueue } from './release-commands.ts'
import { releaseKept } from './release-mark.ts'

const MIN_OFFSETS = struct({ queues: list32(struct({ queue: U32, minOffset: OFFSET })) })
const FLOORS = { rising: POSITION, position: POSITION }
const BARRED = list32(struct({ user: TEXT, topic: TEXT }))
const UNCONSUMED_END = choice(UNCONSUMED_ENDS)
const TRIMMED_QUEUE = {
  queue: U32,
  minOffset: OFFSET,
  retentionMs: optional(U64),
  ended: optional(struct({ from: OFFSET, reason: UNCONSUMED_END })),
}
const TRIMMED_QUEUES = list32(struct<Omit<TrimmedQueue, 'asGap' | 'owedFrom'>>(TRIMMED_QUEUE))
const CUT_QUEUE = { ...TRIMMED_QUEUE, asGap: optional(FLAG) }
const CUT_QUEUES = list32(struct<Omit<TrimmedQueue, 'owedFrom'>>(CUT_QUEUE))
const OWED_QUEUES = list32(struct<TrimmedQueue>({ ...CUT_QUEUE, owedFrom: optional(OFFSET) }))
const RELEASED_QUEUES = list32(struct({ queue: U32, end: OFFSET, retentionMs: U64 }))
const MATCHED_QUEUES = list32(
  struct<ReleasedQueue>({
    queue: U32,
    end: OFFSET,
    retentionMs: U64,
    matches: optional(struct({ consumed: list32(struct({ start: OFFSET, end: OFFSET })), unmatched: U64 })),
  }),
)
const PAGES = list32(struct({ queue: U32, page: U64, row: BYTES32 }))
const MOVE_UP = movedMessages(
  list32(struct({ queue: U32, offset: OFFSET, position: POSITION, size: U32 })),
  (item: MovedItem) => ({ ...item, size: item.stored.byteLength }),
  ({ size: _size, ...head }, stored) => ({ ...head, stored }),
)

export const RETENTION_COMMANDS = {
  floor: {
    kind: 15,
    versions: [
      { level: FIRST_LEVEL, layout: struct(FLOORS) },
      { level: RELEASE_MARK_LEVEL, layout: struct({ ...FLOORS, barred: BARRED }) },
    ],
    versionOf: ({ barred }) => (barred === undefined ? 1 : 2),
    apply: floor,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  passFloor: {
    kind: 137,
    versions: [{ level: PASS_FLOOR_LEVEL, layout: struct({ position: POSITION }) }],
    apply: passFloor,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  compact: {
    kind: 102,
    versions: [{ level: COMPACTION_LEVEL, layout: struct({ position: POSITION }) }],
    apply: compact,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  trim: {
    kind: 16,
    versions: [
      { level: FIRST_LEVEL, layout: MIN_OFFSETS },
      { level: RELEASE_MARK_LEVEL, layout: struct({ queues: TRIMMED_QUEUES, barred: BARRED }) },
      { level: SUBSCRIPTIONS_LEVEL, layout: struct({ queues: CUT_QUEUES, barred: BARRED }) },
      { level: OVERDUE_LEVEL, layout: struct({ queues: OWED_QUEUES, barred: BARRED }) },
    ],
    versionOf: ({ queues, barred }) => {
      if (queues.some(({ owedFrom }) => owedFrom !== undefined)) return 4
      return queues.some(({ asGap }) => asGap !== undefined) ? 3 : barred === undefined ? 1 : 2
    },
    apply: trim,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  releaseKept: {
    kind: 144,
    versions: [
      { level: RELEASE_MARK_LEVEL, layout: struct({ queues: RELEASED_QUEUES, barred: BARRED }) },
      { level: SUBSCRIPTIONS_LEVEL, layout: struct({ queues: MATCHED_QUEUES, barred: BARRED }) },
    ],
    versionOf: ({ queues }) => (queues.some(({ matches }) => matches !== undefined) ? 2 : 1),
    apply: releaseKept,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  endStranded: {
    kind: 145,
    versions: [
      {
        level: RELEASE_MARK_LEVEL,
        layout: struct({ reason: UNCONSUMED_END, queue: U32, offsets: list32(OFFSET) }),
      },
    ],
    apply: endStranded,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  purge: {
    kind: 103,
    versions: [{ level: COMPACTION_LEVEL, layout: MIN_OFFSETS }],
    apply: purge,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  moveUp: {
    kind: 17,
    versions: [{ level: FIRST_LEVEL, layout: MOVE_UP }],
    apply: moveUp,
    diskSpace: 'copies',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  mergeMoved: {
    kind: 140,
    versions: [{ level: MERGE_MOVED_LEVEL, layout: struct({ pages: PAGES }) }],
    apply: mergeMoved,
    diskSpace: 'copies',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  dropPages: {
    kind: 18,
    versions: [{ level: FIRST_LEVEL, layout: struct({ queue: U32, endPage: U64 }) }],
    apply: dropPages,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  setGrace: {
    kind: 58,
    versions: [{ level: RETENTION_GRACE_LEVEL, layout: struct({ reviewedPausedMs: U64, endsAt: U64 }) }],
    apply: (state, command) => {
      state.grace.set(state.rows, command)
      return { type: 'done' }
    },
    // The entries of ledgers expire again only after the grace period is recorded.
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>
