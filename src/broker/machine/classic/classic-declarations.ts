/** Declares the commands for classic consumer groups and static topics. */
import { choice, FLAG, list32, struct, TEXT, U32 } from '../../../base/encoding/layout.ts'
import type { Group } from '../catalog/groups.ts'
import type { Apply, CommandTable } from '../codec/declaration.ts'
import { OFFSET, REQUEST } from '../codec/fields.ts'
import type { Reply } from '../commands.ts'
import { CLASSIC_LEVEL, POP_LEVEL, STATIC_TOPICS_LEVEL } from '../levels.ts'
import { type MachineState, refused } from '../state.ts'
import { MEMBER, QUEUE_MAPPING, REQUEUE, SUBSCRIPTIONS } from './classic-codec.ts'
import type { ClassicGroupCommand } from './classic-commands.ts'
import { traceCommitOffset, traceRequeue, traceSetPopped, traceSetProtocol } from './classic-trace.ts'
import { setQueueMapping } from './static-topics.ts'
import { joinGroup, leaveGroup, setLocks } from './membership.ts'
import { setConsumeMode, setPopped } from './pop-mode.ts'
import { commitOffset, setProtocol } from './positions.ts'
import { requeue } from './requeue.ts'

const COMMIT_OFFSET = struct({
  request: REQUEST,
  groupId: U32,
  queue: U32,
  offset: OFFSET,
  event: choice(['commit', 'pulled', 'fetched']),
})

export const CLASSIC_COMMANDS = {
  requeue: {
    kind: 81,
    versions: [{ level: CLASSIC_LEVEL, layout: REQUEUE }],
    apply: inGroup(requeue),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceRequeue,
  },
  joinGroup: {
    kind: 82,
    versions: [
      {
        level: CLASSIC_LEVEL,
        layout: struct({ groupId: U32, member: MEMBER, subscriptions: SUBSCRIPTIONS }),
      },
    ],
    apply: inGroup(joinGroup),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  leaveGroup: {
    kind: 83,
    versions: [{ level: CLASSIC_LEVEL, layout: struct({ groupId: U32, clientId: TEXT }) }],
    apply: inGroup(leaveGroup),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  setLocks: {
    kind: 84,
    versions: [
      { level: CLASSIC_LEVEL, layout: struct({ groupId: U32, clientId: TEXT, queues: list32(U32) }) },
    ],
    apply: inGroup(setLocks),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  setProtocol: {
    kind: 85,
    versions: [{ level: CLASSIC_LEVEL, layout: struct({ groupId: U32, isClassic: FLAG }) }],
    apply: inGroup(setProtocol),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceSetProtocol,
  },
  commitOffset: {
    kind: 86,
    versions: [{ level: CLASSIC_LEVEL, layout: COMMIT_OFFSET }],
    apply: inGroup(commitOffset),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: true,
    trace: traceCommitOffset,
  },
  setConsumeMode: {
    kind: 112,
    versions: [
      {
        level: POP_LEVEL,
        layout: struct({ groupId: U32, topicId: U32, isPop: FLAG, shareCount: U32 }),
      },
    ],
    apply: inGroup(setConsumeMode),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  setPopped: {
    kind: 113,
    versions: [{ level: POP_LEVEL, layout: struct({ groupId: U32, topicId: U32, isPopped: FLAG }) }],
    apply: inGroup(setPopped),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceSetPopped,
  },
  setQueueMapping: {
    kind: 114,
    versions: [{ level: STATIC_TOPICS_LEVEL, layout: struct({ topicId: U32, mapping: QUEUE_MAPPING }) }],
    apply: setQueueMapping,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>

/** Looks up the command's consumer group for `apply`, and refuses the command if the group is missing. */
function inGroup<Value extends ClassicGroupCommand>(
  apply: (state: MachineState, group: Group, command: Value, position: number) => Reply,
): Apply<Value, MachineState, Reply> {
  return (state, command, position) => {
    const group = state.groups.byId.get(command.groupId)
    if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.groupId} does not exist`)
    return apply(state, group, command, position)
  }
}
