/** Declares the commands that forward topics. */
import { choice, list32, struct, U32 } from '../../../base/encoding/layout.ts'
import type { CommandTable } from '../codec/declaration.ts'
import { QUEUE_RANGES, STORED_MESSAGE } from '../codec/fields.ts'
import { FORWARDS_LEVEL } from '../levels.ts'
import { forward, startForward, stopForward } from './forward.ts'

export const FORWARD_COMMANDS = {
  startForward: {
    kind: 48,
    versions: [
      {
        level: FORWARDS_LEVEL,
        layout: struct({ from: U32, to: U32, start: choice(['earliest', 'latest']) }),
      },
    ],
    apply: startForward,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  forward: {
    kind: 49,
    versions: [
      {
        level: FORWARDS_LEVEL,
        layout: struct({ from: U32, to: U32, parts: QUEUE_RANGES, messages: list32(STORED_MESSAGE) }),
      },
    ],
    apply: forward,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  stopForward: {
    kind: 50,
    versions: [{ level: FORWARDS_LEVEL, layout: struct({ from: U32, to: U32 }) }],
    apply: stopForward,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>
