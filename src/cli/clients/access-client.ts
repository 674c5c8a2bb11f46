/** Calls of dledger.v1.Access for the `user` and `acl` commands. */
import { randomUUID } from 'node:crypto'
import type { Draft } from '../../rpc/draft.ts'
import type { AccessCalls } from '../../rpc/generated/access-types.ts'
import type { CommonOptions } from '../options/cli-options.ts'
import { listText } from '../../ops/format.ts'
import { note } from '../output/terminal.ts'
import { scopedCallerOf } from './service-calls.ts'

/** For each member. A change can wait 10 s for a leader and 3 s for the other members. */
const CALL_MS = 15_000

type Change = 'CreateUser' | 'UpdateUser' | 'DeleteUser' | 'SetPolicy' | 'DeletePolicy'

/** One call, on the first member that answers. */
export const callAccess = scopedCallerOf<AccessCalls>('dledger.v1.Access', CALL_MS)

/** Makes a change once, even if it is retried on another member. Warns about members that have not applied it. */
export async function changeAccess<Name extends Change>(
  options: CommonOptions,
  name: Name,
  request: Draft<AccessCalls[Name]['request']>,
): Promise<AccessCalls[Change]['response']> {
  const { serving, unreachable } = await callAccess(options, name, { ...request, requestId: randomUUID() })
  warnAboutUnreachable(unreachable)
  return { serving, unreachable }
}

/** Names the members that have not applied a change. */
export function warnAboutUnreachable(unreachable: readonly number[]): void {
  if (unreachable.length === 0) return
  const members = `${unreachable.length === 1 ? 'member' : 'members'} ${listText(unreachable.map(String))}`
  note(`warning: the change is committed, but takes effect on ${members} only after catching up.`)
}

/** A user name, also in RocketMQ's spelling `User:ann`. */
export function userName(argument: string): string {
  return argument.replace(/^user:/i, '')
}
