/** Declares the commands that deliver messages and record the progress of consumers. */
import { choice, FLAG, implied, list32, nullable, struct, U32 } from '../../../base/encoding/layout.ts'
import type { CommandTable } from '../codec/declaration.ts'
import { CLIENT, MILLIS, OFFSET, POINTER_FIELDS, QUEUE_PLACES, REQUEST } from '../codec/fields.ts'
import type { Claim, ClaimInOrder, Reply } from '../commands.ts'
import { traceClaimInOrder } from '../fifo/fifo-trace.ts'
import { claimInOrder } from '../fifo/ordered-claim.ts'
import {
  BALANCE_LEVEL,
  CLAIM_RANGES_LEVEL,
  COUNTED_RELEASE_LEVEL,
  EXPIRE_LEVEL,
  FIRST_LEVEL,
  LATE_RECEIPTS_LEVEL,
  MERGED_ACKS_LEVEL,
  SELECTED_REDRIVE_LEVEL,
  SUBSCRIPTIONS_LEVEL,
  UNCOUNTED_DELIVERIES_LEVEL,
} from '../levels.ts'
import type { MachineState } from '../state.ts'
import {
  ACK,
  ACK_LATE,
  ACK_MERGED,
  ACK_RANGES,
  CLAIM,
  CLAIM_IN_ORDER,
  CLAIM_RANGES,
  DELIVERIES,
  RECEIPT,
  RECEIPTS,
} from './consume-codec.ts'
import {
  traceAck,
  traceChangeInvisible,
  traceClaim,
  traceClaimRepeat,
  traceDeadLetter,
  traceExpire,
  traceForwardDead,
  traceRelease,
  traceReleaseClient,
  traceRenew,
  traceResetOffsets,
  traceUpdateOffset,
} from './consume-trace.ts'
import { deadLetter, forwardDead } from './dead-letters/dead-letters.ts'
import {
  ack,
  changeInvisible,
  claim,
  claimRepeat,
  expire,
  release,
  releaseClient,
  renew,
} from './claims/pop.ts'
import { updateOffset } from './offsets/pull-offset-commands.ts'
import { redrive, redriveSelected } from './dead-letters/redrive.ts'
import { resetOffsets } from './offsets/reset-offsets.ts'

const NOTHING_CLAIMED: Reply = { type: 'claimed', messages: [] }

const CHANGE_FIELDS = { request: REQUEST, receipt: RECEIPT, invisibleMs: MILLIS }
const DEAD_ITEMS = list32(struct({ offset: OFFSET, ...POINTER_FIELDS }))
const REDRIVEN_ITEMS = list32(struct({ ...POINTER_FIELDS, topicId: U32 }))
const SELECTED_ITEMS = list32(struct({ offset: OFFSET, ...POINTER_FIELDS, topicId: U32 }))

export const CONSUME_COMMANDS = {
  claim: {
    kind: 7,
    versions: [
      { level: FIRST_LEVEL, layout: CLAIM },
      { level: CLAIM_RANGES_LEVEL, layout: CLAIM_RANGES },
    ],
    versionOf: ({ inRanges }) => (inRanges === true ? 2 : 1),
    apply: (state, command) => (isPulled(state, command) ? NOTHING_CLAIMED : claim(state, command)),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: true,
    trace: traceClaim,
  },
  claimInOrder: {
    kind: 24,
    versions: [{ level: FIRST_LEVEL, layout: CLAIM_IN_ORDER }],
    apply: (state, command) => (isPulled(state, command) ? NOTHING_CLAIMED : claimInOrder(state, command)),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: true,
    trace: traceClaimInOrder,
  },
  claimRepeat: {
    kind: 44,
    versions: [{ level: FIRST_LEVEL, layout: struct({ request: REQUEST, invisibleMs: MILLIS }) }],
    apply: claimRepeat,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceClaimRepeat,
  },
  ack: {
    kind: 8,
    versions: [
      { level: FIRST_LEVEL, layout: ACK },
      { level: CLAIM_RANGES_LEVEL, layout: ACK_RANGES },
      { level: MERGED_ACKS_LEVEL, layout: ACK_MERGED },
      { level: LATE_RECEIPTS_LEVEL, layout: ACK_LATE },
    ],
    versionOf: ({ inRanges, merged, acceptsLate }) => {
      if (acceptsLate === true) return 4
      if (merged !== undefined) return 3
      return inRanges === true ? 2 : 1
    },
    apply: ack,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: true,
    trace: traceAck,
  },
  changeInvisible: {
    kind: 9,
    versions: [
      { level: FIRST_LEVEL, layout: struct(CHANGE_FIELDS) },
      { level: UNCOUNTED_DELIVERIES_LEVEL, layout: struct({ ...CHANGE_FIELDS, suspend: implied(true) }) },
      {
        level: LATE_RECEIPTS_LEVEL,
        layout: struct({ ...CHANGE_FIELDS, suspend: FLAG, acceptsLate: implied(true) }),
      },
    ],
    versionOf: ({ suspend, acceptsLate }) => {
      if (acceptsLate === true) return 3
      return suspend === true ? 2 : 1
    },
    apply: changeInvisible,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: true,
    trace: traceChangeInvisible,
  },
  release: {
    kind: 10,
    versions: [
      { level: FIRST_LEVEL, layout: struct({ deliveries: DELIVERIES }) },
      { level: FIRST_LEVEL, layout: struct({ deliveries: RECEIPTS }) },
      { level: COUNTED_RELEASE_LEVEL, layout: struct({ deliveries: RECEIPTS, counts: implied(true) }) },
    ],
    versionOf: ({ counts, deliveries }) => {
      if (counts === true) return 3
      return deliveries.every(({ deadline }) => deadline !== undefined) ? 2 : 1
    },
    apply: release,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceRelease,
  },
  releaseClient: {
    kind: 11,
    versions: [{ level: FIRST_LEVEL, layout: struct({ client: CLIENT, groupId: nullable(U32, 0) }) }],
    apply: releaseClient,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceReleaseClient,
  },
  renew: {
    kind: 12,
    versions: [{ level: FIRST_LEVEL, layout: struct({ invisibleMs: MILLIS, deliveries: DELIVERIES }) }],
    apply: renew,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceRenew,
  },
  expire: {
    kind: 45,
    versions: [
      { level: EXPIRE_LEVEL, layout: struct({ receipts: RECEIPTS }) },
      {
        level: BALANCE_LEVEL,
        layout: struct({ receipts: RECEIPTS, reason: choice(['filtered', 'skipped']) }),
      },
    ],
    versionOf: ({ reason }) => (reason === undefined ? 1 : 2),
    apply: expire,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceExpire,
  },
  deadLetter: {
    kind: 13,
    versions: [{ level: FIRST_LEVEL, layout: struct({ groupId: U32, queue: U32, items: DEAD_ITEMS }) }],
    apply: deadLetter,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceDeadLetter,
  },
  forwardDead: {
    kind: 41,
    versions: [
      {
        level: FIRST_LEVEL,
        layout: struct({ request: REQUEST, receipt: RECEIPT, pointer: struct(POINTER_FIELDS) }),
      },
    ],
    apply: forwardDead,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceForwardDead,
  },
  redrive: {
    kind: 43,
    versions: [
      {
        level: FIRST_LEVEL,
        layout: struct({ groupId: U32, queue: U32, start: OFFSET, items: REDRIVEN_ITEMS }),
      },
    ],
    apply: redrive,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  redriveSelected: {
    kind: 105,
    versions: [
      { level: SELECTED_REDRIVE_LEVEL, layout: struct({ groupId: U32, queue: U32, items: SELECTED_ITEMS }) },
    ],
    apply: redriveSelected,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  updateOffset: {
    kind: 40,
    versions: [
      { level: FIRST_LEVEL, layout: struct({ request: REQUEST, groupId: U32, queue: U32, offset: OFFSET }) },
    ],
    apply: updateOffset,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceUpdateOffset,
  },
  resetOffsets: {
    kind: 42,
    versions: [
      { level: FIRST_LEVEL, layout: struct({ request: REQUEST, groupId: U32, queues: QUEUE_PLACES }) },
      {
        level: SUBSCRIPTIONS_LEVEL,
        layout: struct({ request: REQUEST, groupId: U32, queues: QUEUE_PLACES, isSkip: implied(true) }),
      },
    ],
    versionOf: ({ isSkip }) => (isSkip === true ? 2 : 1),
    apply: resetOffsets,
    diskSpace: 'uses',
    isBulk: true,
    isLazy: false,
    trace: traceResetOffsets,
  },
} satisfies Partial<CommandTable>

/** A claim that was planned before classic consumers began to pull its topic claims nothing. */
function isPulled({ groups, topics }: MachineState, command: Claim | ClaimInOrder): boolean {
  const group = groups.byId.get(command.groupId)
  if (group?.classic?.isClassic !== true) return false
  if (command.type === 'claimInOrder') return group.isPulled(command.topicId)
  const { parts } = command
  return (
    parts.length === 0 || parts.some(({ queue }) => group.isPulled(topics.queues.get(queue)?.topicId ?? 0))
  )
}
