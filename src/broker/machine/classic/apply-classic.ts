/** Applies the commands that change one classic consumer group. */
import { unreachable } from '../../../base/assert.ts'
import type { Reply } from '../commands.ts'
import { type MachineState, refused } from '../state.ts'
import type { ClassicGroupCommand } from './classic-commands.ts'
import { joinGroup, leaveGroup, setLocks } from './membership.ts'
import { setConsumeMode, setPopped } from './pop-mode.ts'
import { commitOffset, setProtocol } from './positions.ts'
import { requeue } from './requeue.ts'

/** `position` is the log position of the command's body. */
export function applyClassic(state: MachineState, command: ClassicGroupCommand, position: number): Reply {
  const group = state.groups.byId.get(command.groupId)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.groupId} does not exist`)
  switch (command.type) {
    case 'joinGroup':
      return joinGroup(state, group, command)
    case 'leaveGroup':
      return leaveGroup(state, group, command)
    case 'setLocks':
      return setLocks(state, group, command)
    case 'setProtocol':
      return setProtocol(state, group, command)
    case 'setConsumeMode':
      return setConsumeMode(state, group, command)
    case 'setPopped':
      return setPopped(state, group, command)
    case 'commitOffset':
      return commitOffset(state, group, command)
    case 'requeue':
      return requeue(state, group, command, position)
    default:
      return unreachable(command)
  }
}
