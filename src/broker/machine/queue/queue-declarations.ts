/** Declares the commands that store messages. */
import type { LogPosition } from '../../../base/brand.ts'
import { BYTES32, checked, fixedBytes, REST, struct, U32 } from '../../../base/encoding/layout.ts'
import type { BodyLayout, CommandTable } from '../codec/declaration.ts'
import type { Send } from '../commands.ts'
import { CHOSEN_QUEUE_LEVEL, FIRST_LEVEL, STAGED_BATCHES_LEVEL } from '../levels.ts'
import { appendStaged } from './append-staged.ts'
import { send } from './send.ts'
import { STAGED_POINTER_BYTES } from './staged-codec.ts'
import { STORED_HEADER_BYTES } from './stored-message.ts'

const SEND: BodyLayout<Omit<Send, 'type'>> = {
  write: (into, { topicId, count }) => into.uint32(topicId).uint32(count),
  tailOf: ({ messages }) => [messages],
  read: (from) => ({ topicId: from.uint32(), count: from.uint32(), messages: REST.read(from) }),
}

const APPEND_STAGED = struct({
  topicId: U32,
  queueId: U32,
  firstHeader: fixedBytes(STORED_HEADER_BYTES),
  pointers: checked(
    BYTES32,
    ({ length }) => length > 0 && length % STAGED_POINTER_BYTES === 0,
    'a staged batch has no whole number of pointers',
  ),
})

export const QUEUE_COMMANDS = {
  send: {
    kind: 6,
    versions: [{ level: FIRST_LEVEL, layout: SEND }],
    apply: { inPlace: send },
    diskSpace: 'uses',
    isBulk: false,
    isLazy: true,
    trace: null,
  },
  sendToQueue: {
    kind: 80,
    versions: [
      {
        level: CHOSEN_QUEUE_LEVEL,
        layout: struct({ topicId: U32, count: U32, queueId: U32, messages: REST }),
      },
    ],
    apply: {
      inPlace: (state, entry, start, end, position) => send(state, entry, start, end, position, true),
    },
    diskSpace: 'uses',
    isBulk: false,
    isLazy: true,
    trace: null,
  },
  stageMessages: {
    kind: 116,
    versions: [{ level: STAGED_BATCHES_LEVEL, layout: struct({ messages: BYTES32 }) }],
    // The messages follow their u32 length.
    apply: (_state, _command, position) => ({ type: 'staged', position: (position + 4) as LogPosition }),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  appendStaged: {
    kind: 120,
    versions: [{ level: STAGED_BATCHES_LEVEL, layout: APPEND_STAGED }],
    apply: appendStaged,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>
