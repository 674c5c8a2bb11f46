/** Asks a member whether it has room to take sends, before a switch makes it a voter. */
import type { NodeId } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import type { Calls } from '../routing/calls/calls.ts'
import { SPACE_CALL } from '../routing/replication-calls.ts'
import { MEMORY_CALL } from './memory/member-memory.ts'

/** The text follows "member N"; `undefined` if the member has room. */
export async function shortageOf(calls: Calls, id: NodeId): Promise<string | undefined> {
  try {
    const [disk, memory] = await Promise.all([
      calls.toMember(SPACE_CALL, id, undefined),
      calls.toMember(MEMORY_CALL, id, undefined),
    ])
    if (disk.isStopping === true) return 'is stopping'
    if (disk.freeBytes < disk.reserveBytes) return 'has less free disk space than its reserve'
    return memory.isExhausted ? 'is near its memory limit' : undefined
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return `does not answer (${error.message})`
  }
}
