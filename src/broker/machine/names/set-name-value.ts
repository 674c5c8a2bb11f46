/** Applies `setNameValue` at most once for each request. */
import { NAME_VALUES_BYTES_MAX, NAME_VALUES_MAX } from '../../../base/limits.ts'
import type { Reply } from '../commands.ts'
import { REQUEST_KINDS } from '../dedupe/request-window.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import { nameValueFault, type SetNameValue } from './name-values.ts'

export function setNameValue(
  { requests, nameValues, timeWithLeader }: MachineState,
  command: SetNameValue,
): Reply {
  const kind = REQUEST_KINDS.setNameValue
  if (requests.find(command.request, kind, timeWithLeader) >= 0) return DONE
  const fault = nameValueFault(command)
  if (fault !== undefined) return refused('BAD_REQUEST', fault)
  if (!nameValues.set(command)) {
    const text = `the key-value configuration holds at most ${NAME_VALUES_MAX} keys and ${NAME_VALUES_BYTES_MAX} bytes`
    return refused('LIMIT_REACHED', text)
  }
  requests.rememberDone(command.request, kind, timeWithLeader)
  return DONE
}
