/** A client of the gRPC front end of any member, so that its calls pass quotas, forwarding and the choice of a group. */
import { assert } from '../../../../src/base/assert.ts'
import { MESSAGE_TYPE_NORMAL } from '../../../../src/broker/machine/catalog/topics.ts'
import { ackRequests, pullRequests, pullResponses } from '../../../../src/frontends/grpc/codecs.ts'
import { type Credentials, signatureHeaders } from '../../../../src/rpc/client-security.ts'
import { NAMESPACE_HEADER } from '../../../../src/messaging/port-caller.ts'
import type { Message, Status } from '../../../../src/rpc/generated/apache-definition.ts'
import type { AckMessageResponse, SendMessageResponse } from '../../../../src/rpc/generated/apache-service.ts'
import { sendBytes, v2 } from '../../../frontends/grpc/support/facade-world.ts'
import { readItems, receiveBytes } from '../../../frontends/grpc/support/receive-world.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Service, ServiceMember } from '../member/member.ts'
import { SCRATCH_KEY } from '../member/scratch.ts'

export const INVISIBLE_MS = 10_000
const DEADLINE_MS = 3000
const ACK_RESPONSES = v2<AckMessageResponse>('AckMessageResponse')
const SEND_RESPONSES = v2<SendMessageResponse>('SendMessageResponse')

export class GrpcClient {
  readonly #cluster: Cluster
  readonly #credentials: Credentials | undefined
  readonly #namespace: string | undefined

  /** While the members enforce access control, they refuse a client without credentials. */
  constructor(cluster: Cluster, credentials?: Credentials, namespace?: string) {
    this.#namespace = namespace
    this.#credentials = credentials
    this.#cluster = cluster
  }

  /** Resolves to `undefined` if the member is down or stops. */
  async send(member: ServiceMember, name: string, messageId: string, bytes = 0): Promise<Status | undefined> {
    const request = sendBytes({
      topic: { name },
      systemProperties: { messageId, messageType: MESSAGE_TYPE_NORMAL },
      body: Buffer.from(bodyOfSize(bytes)),
    })
    const [reply] = await this.#call(member, 'SendMessage', request)
    return (reply && SEND_RESPONSES.decode(reply).status) ?? undefined
  }

  /** Receives and acknowledges one batch, in the consumer group that has the topic's name. Returns the message ids. */
  async consume(member: ServiceMember, name: string): Promise<readonly string[]> {
    const messages = await this.receive(member, name)
    await this.acknowledge(member, name, messages)
    return messages.flatMap(({ systemProperties }) => systemProperties?.messageId ?? [])
  }

  /** Pulls the first queue from its start. */
  async pull(member: ServiceMember, name: string): Promise<readonly Message[]> {
    const request = pullRequests.encode({ group: { name }, messageQueue: { topic: { name } }, batchSize: 32 })
    const items = await this.#call(member, 'PullMessage', request)
    return items.flatMap((item) => pullResponses.decode(item).message ?? [])
  }

  /** A receive with a `signal` has an attempt id, so its claims can be released only by their handles. */
  async receive(member: ServiceMember, name: string, signal?: AbortSignal): Promise<readonly Message[]> {
    const request = receiveBytes({
      ...(signal && { attemptId: name }),
      group: { name },
      messageQueue: { topic: { name } },
      invisibleDuration: { seconds: INVISIBLE_MS / 1000, nanos: 0 },
      longPollingTimeout: { seconds: 1, nanos: 0 },
    })
    const items = readItems(await this.#call(member, 'ReceiveMessage', request, signal))
    return items.flatMap(({ message }) => message ?? [])
  }

  async acknowledge(
    member: ServiceMember,
    name: string,
    messages: readonly Message[],
  ): Promise<Status | undefined> {
    const entries = messages.flatMap(({ systemProperties }) => systemProperties ?? [])
    if (entries.length === 0) return undefined
    const request = ackRequests.encode({ group: { name }, topic: { name }, entries })
    const [reply] = await this.#call(member, 'AckMessage', request)
    return (reply && ACK_RESPONSES.decode(reply).status) ?? undefined
  }

  async #call(
    member: ServiceMember,
    name: string,
    request: Buffer,
    signal = new AbortController().signal,
  ): Promise<readonly Uint8Array[]> {
    const { service } = member
    if (service === null) return []
    const signature = this.#credentials && signatureHeaders(this.#credentials, this.#cluster.clock.wall())
    const headers = { ...signature, [NAMESPACE_HEADER]: this.#namespace }
    const options = { headers, signal, timeoutMs: DEADLINE_MS }
    const answer = await this.#cluster.callOn(service, () => callMessaging(service, name, request, options))
    return answer?.value ?? []
  }
}

export interface CallOptions {
  readonly headers?: Readonly<Record<string, string | undefined>>
  readonly signal?: AbortSignal
  readonly timeoutMs?: number
}

/** Calls a method of `MessagingService` at one member. Returns the response messages, or none of a stream that was cancelled. */
export async function callMessaging(
  { core, clock }: Service,
  name: string,
  request: Buffer,
  { headers = {}, signal = new AbortController().signal, timeoutMs = 15_000 }: CallOptions = {},
): Promise<readonly Uint8Array[]> {
  const method = core.methods.find(({ path }) => path.endsWith(`MessagingService/${name}`))
  const context = {
    metadata: (key: string) => (key === 'x-mq-client-id' ? 'client' : headers[key]),
    peer: 'client:1',
    localAddress: 'member:2',
    deadlineMono: clock.mono() + timeoutMs,
    signal,
  }
  if (method?.type === 'unary') return [await method.handle(context, request)]
  assert(method?.type === 'serverStream', 'the front end serves the method', { name })
  const { items, onDelivered, onLost } = await method.handle(context, request)
  if (signal.aborted) {
    onLost?.(0)
    return []
  }
  onDelivered?.()
  return items
}

export function bodyOfSize(bytes: number): string {
  return `<${SCRATCH_KEY}>`.padEnd(bytes, '.')
}
