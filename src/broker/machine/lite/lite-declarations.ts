/** Declares the commands for lite topics. */
import { choice, converted, list32, struct, TEXT, U32, U64 } from '../../../base/encoding/layout.ts'
import type { CommandTable } from '../codec/declaration.ts'
import { CLIENT, MILLIS, QUEUE_PLACES, REQUEST } from '../codec/fields.ts'
import { LITE_LEVEL, LITE_START_POSITIONS_LEVEL } from '../levels.ts'
import { LITE_ACTIONS, type LiteStart } from './lite-commands.ts'
import { dropLite, openLite, syncLite } from './lite.ts'

const START = converted(
  struct({ from: choice([null, 'min', 'max', 'offset', 'tail']), value: U64 }),
  (start: LiteStart | null) => ({ from: null, value: 0, ...start }),
  ({ from, value }) => {
    if (from === null) return null
    return from === 'min' || from === 'max' ? { from } : { from, value }
  },
)
const SYNC_FIELDS = {
  request: REQUEST,
  groupId: U32,
  topicId: U32,
  client: CLIENT,
  action: choice(LITE_ACTIONS),
  version: U64,
  start: START,
  queues: list32(U32),
}
const LEASES = list32(struct({ groupId: U32, client: CLIENT, renewedAt: MILLIS }))

export const LITE_COMMANDS = {
  openLite: {
    kind: 52,
    versions: [{ level: LITE_LEVEL, layout: struct({ topicId: U32, names: list32(TEXT) }) }],
    apply: openLite,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  syncLite: {
    kind: 53,
    versions: [
      { level: LITE_LEVEL, layout: struct(SYNC_FIELDS) },
      { level: LITE_START_POSITIONS_LEVEL, layout: struct({ ...SYNC_FIELDS, newPositions: QUEUE_PLACES }) },
    ],
    versionOf: ({ newPositions }) => (newPositions === undefined ? 1 : 2),
    apply: syncLite,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  dropLite: {
    kind: 54,
    versions: [{ level: LITE_LEVEL, layout: struct({ leases: LEASES, queues: list32(U32) }) }],
    apply: dropLite,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>
