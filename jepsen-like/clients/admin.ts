/** A run's administrative calls. Topics and groups are created before a workload starts, through any member. */
import { adminOf } from '../../harness/clients/admin.ts'
import { runCli } from '../../harness/clients/cli.ts'
import { securityOf } from '../../harness/clients/security.ts'
import { eventually } from '../../harness/wait.ts'
import type { AdminCalls } from '../../src/rpc/generated/admin-types.ts'
import { openClient } from '../../src/rpc/client.ts'
import type { Draft } from '../../src/rpc/draft.ts'
import type { MembersCalls } from '../../src/rpc/generated/members-types.ts'
import { storedName } from '../security.ts'

const CALL_MS = 15_000

/** `type` as in apache.rocketmq.v2.MessageType. */
export async function createTopic(address: string, name: string, type: number, queues = 0): Promise<void> {
  await adminOf(address).createTopic(storedName(name), queues, type)
}

/** Creates a consumer group that receives each message group in order. */
export function createFifoGroup(address: string, name: string): Promise<void> {
  return createGroup(address, { name, fifo: true })
}

export async function createGroup(
  address: string,
  request: Draft<AdminCalls['CreateGroup']['request']>,
): Promise<void> {
  await adminOf(address).call('CreateGroup', { ...request, name: storedName(request.name ?? '') })
}

export async function startForward(address: string, from: string, to: string): Promise<void> {
  await adminOf(address).call('StartForward', { from: storedName(from), to: storedName(to) })
}

/** Repeats the operator's command until it succeeds. */
export async function purgeTopic(addresses: readonly string[], name: string): Promise<void> {
  await eventually(() =>
    runCli(['topic', 'purge', storedName(name), '--yes', '--endpoints', addresses.join()]),
  )
}

/** Asks the member at `address`, without retries, to transfer leadership to member `id`. */
export function transferTo(address: string, id: number): Promise<void> {
  return callMembers(address, 'Transfer', { to: id })
}

/** One call, without retries. */
export async function callMembers<Name extends keyof MembersCalls>(
  address: string,
  name: Name,
  request: Draft<MembersCalls[Name]['request']>,
): Promise<void> {
  await using members = openClient<MembersCalls>({
    service: 'dledger.v1.Members',
    address,
    ...securityOf(address),
  })
  await members.call(name, request, { timeoutMs: CALL_MS })
}
