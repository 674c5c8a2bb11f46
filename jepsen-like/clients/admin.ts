/** A run's administrative calls. Topics and groups are created before a workload starts, through any member. */
import { adminOf } from '../../harness/clients/admin.ts'
import { runCli } from '../../harness/clients/cli.ts'
import { securityOf } from '../../harness/clients/security.ts'
import { eventually } from '../../harness/wait.ts'
import { broken } from '../../src/base/assert.ts'
import { type Client, connect, type GroupOptions } from '../../src/client/index.ts'
import { MessageType } from '../../src/rpc/generated/apache-enums.ts'
import { openClient } from '../../src/rpc/client.ts'
import type { Draft } from '../../src/rpc/draft.ts'
import type { MembersCalls } from '../../src/rpc/generated/members-types.ts'
import { storedName, workloadNamespace } from '../security.ts'

const CALL_MS = 15_000

const TOPIC_TYPES = ['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION', 'LITE', 'PRIORITY'] as const

/** `messageType` as in apache.rocketmq.v2.MessageType. */
export async function createTopic(
  address: string,
  name: string,
  messageType: number,
  queues?: number,
): Promise<void> {
  const type =
    TOPIC_TYPES.find((one) => MessageType[one] === messageType) ?? broken('the message type is known')
  await using client = await connectOperator(address)
  await client.admin.createTopic(name, { type, queues })
}

export async function createGroup(address: string, name: string, options?: GroupOptions): Promise<void> {
  await using client = await connectOperator(address)
  await client.admin.createGroup(name, options)
}

/** The super user, in the namespace of the workloads. */
function connectOperator(address: string): Promise<Client> {
  const timeouts = { attemptTimeoutMs: CALL_MS, timeoutMs: 2 * CALL_MS }
  return connect({ ...securityOf(address), ...timeouts, endpoints: address, namespace: workloadNamespace() })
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
