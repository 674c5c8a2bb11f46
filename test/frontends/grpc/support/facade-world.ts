/** A facade around fakes of its ports: the leader's operations, the machine's view and the way to the leader. */
import { millis } from '../../../../src/base/brand.ts'
import { Reader } from '../../../../src/base/bytes.ts'
import { FLAG } from '../../../../src/base/encoding/layout.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { DELAY_MS_MAX } from '../../../../src/base/limits.ts'
import type { ForwardRequest } from '../../../../src/broker/consume/settle/dead-letter-operations.ts'
import type {
  OffsetOperations,
  OffsetPolicy,
  PullRequest,
  PullResult,
  QueueName,
  UpdateOffsetRequest,
} from '../../../../src/broker/consume/offsets/offset-operations.ts'
import type {
  AckRequest,
  ChangeInvisibleRequest,
  EndTransactionRequest,
  LeaderOperations,
  RecallRequest,
  ReceivedMessage,
  ReceiveRequest,
  SendRequest,
  SendResult,
} from '../../../../src/broker/leader-port.ts'
import type { SyncLiteRequest } from '../../../../src/broker/lite/lite-operations.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import type { ClaimedMessage, Receipt } from '../../../../src/broker/machine/commands.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { MachineView } from '../../../../src/broker/machine/machine-view.ts'
import type { GroupView, TopicView } from '../../../../src/broker/machine/view.ts'
import type { LeaderContext } from '../../../../src/messaging/leader-context.ts'
import { OPERATIONS } from '../../../../src/messaging/operations.ts'
import { readCall, encodeFailure, encodeResult } from '../../../../src/messaging/path/batch-codec.ts'
import type { SendOptions } from '../../../../src/routing/calls/calls.ts'
import type { Cluster, LeaderPlace } from '../../../../src/routing/cluster.ts'
import type { Draft } from '../../../../src/rpc/draft.ts'
import type { SendMessageRequest } from '../../../../src/rpc/generated/apache-service.ts'
import { codecOf } from '../../../../src/rpc/protos.ts'
import type { CallContext } from '../../../../src/rpc/service.ts'
import { ManualClock } from '../../../support/simulated/manual-clock.ts'

/** The codec of an apache.rocketmq.v2 message that may be given and read in part. */
export function v2<Message extends object>(name: string): ReturnType<typeof codecOf<Message>> {
  return codecOf<Message>(`apache.rocketmq.v2.${name}`)
}

export const sendRequests = v2<SendMessageRequest>('SendMessageRequest')

export const TOPIC: TopicView = {
  id: 7,
  name: 'orders',
  messageType: 1,
  queues: [70, 71, 72],
  createdAt: millis(1),
  permission: 4,
  retentionMs: millis(0),
  liteExpirationMs: millis(0),
}

export const GROUP: GroupView = {
  id: 3,
  name: 'billing',
  start: { from: 'default' },
  policy: plainPolicy(17),
  attemptsMax: 17,
  fifo: false,
  isWildcard: false,
  createdAt: millis(1),
  topics: [7],
}

/** Knows the topic `orders` and the group `billing` unless the test changes it. */
export class FakeView {
  readonly topicsByName = new Map([[TOPIC.name, TOPIC]])
  readonly groupsByName = new Map([[GROUP.name, GROUP]])
  brokerGroups: MachineView['brokerGroups'] = { groups: new Map(), version: 0, own: undefined }
  /** What requests hold, by the text of their keys. */
  readonly held = new Map<string, readonly ClaimedMessage[]>()

  asView(): MachineView {
    const brokerGroups = (): MachineView['brokerGroups'] => this.brokerGroups
    const asked = {
      get brokerGroups() {
        return brokerGroups()
      },
      now: millis(0),
      level: NEWEST_LEVEL,
      topic: (name: string) => this.topicsByName.get(name),
      topicById: (id: number) => [...this.topicsByName.values()].find((topic) => topic.id === id),
      group: (name: string) => this.groupsByName.get(name),
      isClaimKeyUsedUp: () => false,
      claimsOfRequest: (key: Uint8Array) => this.held.get(String(key)) ?? [],
    }
    return asked as unknown as MachineView
  }
}

/** Does what the test puts in; keeps what it was asked. */
export class FakeOperations implements LeaderOperations {
  readonly sends: SendRequest[] = []
  readonly receives: ReceiveRequest[] = []
  readonly acks: AckRequest[] = []
  readonly changes: ChangeInvisibleRequest[] = []
  readonly recalls: RecallRequest[] = []
  readonly ends: EndTransactionRequest[] = []
  readonly releases: (readonly Receipt[])[] = []
  readonly handed: (readonly Receipt[])[] = []
  readonly contacts: (readonly [group: string, topics: readonly string[], clientId: string])[] = []
  readonly terminations: (readonly [clientId: string, group: string | null])[] = []
  readonly seen: string[] = []
  barriers = 0
  onSend: (request: SendRequest) => Promise<readonly SendResult[]> = (request) =>
    Promise.resolve(
      Array.from({ length: request.count }, (_, i) => ({ queueId: i, offset: 40 + i, repeated: false })),
    )
  onReceive: (request: ReceiveRequest) => Promise<readonly ReceivedMessage[]> = () => Promise.resolve([])
  onAck: (request: AckRequest) => Promise<readonly boolean[]> = ({ receipts }) =>
    Promise.resolve(receipts.map((receipt) => receipt !== undefined))
  onChange: (request: ChangeInvisibleRequest) => Promise<{ valid: boolean; receipt: Receipt }> = ({
    receipt,
  }) => Promise.resolve({ valid: true, receipt: { ...receipt, deadline: millis(9999) } })
  onEnd: (request: EndTransactionRequest) => Promise<void> = () => Promise.resolve()
  onBarrier: () => Promise<void> = () => Promise.resolve()
  onRecall: () => Promise<void> = () => Promise.resolve()
  onContact: () => Promise<void> = () => Promise.resolve()

  send(request: SendRequest): Promise<readonly SendResult[]> {
    this.sends.push(request)
    return this.onSend(request)
  }

  receive(request: ReceiveRequest): Promise<readonly ReceivedMessage[]> {
    this.receives.push(request)
    return this.onReceive(request)
  }

  ack(request: AckRequest): Promise<readonly boolean[]> {
    this.acks.push(request)
    return this.onAck(request)
  }

  changeInvisible(request: ChangeInvisibleRequest): Promise<{ valid: boolean; receipt: Receipt }> {
    this.changes.push(request)
    return this.onChange(request)
  }

  recall(request: RecallRequest): Promise<void> {
    this.recalls.push(request)
    return this.onRecall()
  }

  endTransaction(request: EndTransactionRequest): Promise<void> {
    this.ends.push(request)
    return this.onEnd(request)
  }

  release(receipts: readonly Receipt[]): Promise<void> {
    if (receipts.length > 0) this.releases.push(receipts)
    return Promise.resolve()
  }

  handedOver(receipts: readonly Receipt[]): Promise<void> {
    this.handed.push(receipts)
    return Promise.resolve()
  }

  contact(group: string, topics: readonly string[], clientId: string): Promise<void> {
    this.contacts.push([group, topics, clientId])
    return this.onContact()
  }

  terminate(clientId: string, group: string | null): Promise<void> {
    this.terminations.push([clientId, group])
    return Promise.resolve()
  }

  clientSeen(clientId: string): void {
    this.seen.push(clientId)
  }

  confirmAbsent(): Promise<void> {
    this.barriers += 1
    return this.onBarrier()
  }
}

/** Queues of ten messages; keeps what was stored. */
export class FakeOffsets implements OffsetOperations {
  readonly pulls: PullRequest[] = []
  readonly updates: UpdateOffsetRequest[] = []
  onPull: (request: PullRequest) => Promise<PullResult> = ({ offset }) =>
    Promise.resolve({ messages: [], nextOffset: offset })

  pull(request: PullRequest): Promise<PullResult> {
    this.pulls.push(request)
    return this.onPull(request)
  }

  updateOffset(request: UpdateOffsetRequest): Promise<void> {
    this.updates.push(request)
    return Promise.resolve()
  }

  getOffset(): Promise<number> {
    const last = this.updates.at(-1)?.offset
    if (last === undefined) return Promise.reject(new BrokerError('OFFSET_NOT_FOUND', 'nothing is stored'))
    return Promise.resolve(last)
  }

  queryOffset(_name: QueueName, policy: OffsetPolicy): Promise<number> {
    return Promise.resolve(policy === 'beginning' ? 0 : policy === 'end' ? 10 : policy.time % 10)
  }
}

/** Takes every message; keeps what was asked. */
export class FakeDeadLetters {
  readonly forwards: ForwardRequest[] = []
  onForward: () => Promise<boolean> = () => Promise.resolve(true)

  forward(request: ForwardRequest): Promise<boolean> {
    this.forwards.push(request)
    return this.onForward()
  }
}

export class FakeLite {
  readonly syncs: SyncLiteRequest[] = []
  onSync: () => Promise<void> = () => Promise.resolve()

  sync(request: SyncLiteRequest): Promise<void> {
    this.syncs.push(request)
    return this.onSync()
  }
}

/** One attempt of a call. `method` is the name of its operation. */
export interface CallHead {
  readonly method: string
  readonly requestKey: Uint8Array
  readonly remainingMs: number
  readonly clientId: string
  readonly isConfined?: boolean
}

/**
 * The test says who leads. As the `calls` of a messaging service, it decodes each forwarded operation, keeps it, and answers
 * with the result of `onCall`. A rejection fails the whole batch.
 */
export class FakeCluster implements Cluster<CallHead, unknown, unknown> {
  readonly calls: { readonly head: CallHead; readonly request: unknown; readonly signal: AbortSignal }[] = []
  onCall: (head: CallHead, request: unknown, signal: AbortSignal) => Promise<unknown> = () =>
    Promise.reject(new BrokerError('CLOSED', 'no connection'))
  readonly serve = (): void => undefined
  #place: LeaderPlace
  #waiting: (() => void)[] = []

  constructor(place: LeaderPlace) {
    this.#place = place
  }

  leaderPlace(): LeaderPlace {
    return this.#place
  }

  change(place: LeaderPlace): void {
    this.#place = place
    for (const wake of this.#waiting.splice(0)) wake()
  }

  leaderChange(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true })
      this.#waiting.push(resolve)
    })
  }

  async forward(
    _call: object,
    { chunks }: { chunks: Uint8Array[] },
    { signal }: SendOptions,
  ): Promise<Uint8Array[]> {
    const from = new Reader(Buffer.concat(chunks))
    FLAG.read(from)
    const results: Promise<Uint8Array>[] = []
    while (from.left > 0) {
      const id = from.varint()
      const { name, wire } = OPERATIONS.find((operation) => operation.wire?.id === id)
      const { head, request } = readCall(from, wire)
      const encode = (result: unknown): Uint8Array =>
        result instanceof BrokerError ? encodeFailure(result) : encodeResult(wire, result, undefined)
      results.push(this.callLeader({ ...head, method: name }, request, signal).then(encode))
    }
    return [Buffer.concat(await Promise.all(results))]
  }

  callLeader(head: CallHead, request: unknown, signal: AbortSignal): Promise<unknown> {
    this.calls.push({ head, request, signal })
    return this.onCall(head, request, signal)
  }
}

export interface World {
  readonly clock: ManualClock
  readonly view: FakeView
  readonly operations: FakeOperations
  readonly offsets: FakeOffsets
  readonly deadLetters: FakeDeadLetters
  readonly lite: FakeLite
  readonly context: LeaderContext
}

export function world(changes: Partial<LeaderContext> = {}): World {
  const clock = new ManualClock()
  const view = new FakeView()
  const operations = new FakeOperations()
  const offsets = new FakeOffsets()
  const deadLetters = new FakeDeadLetters()
  const lite = new FakeLite()
  const context: LeaderContext = {
    deliveryMask: { issue: ({ attempt }) => attempt, read: (receipt) => receipt },
    operations,
    offsets,
    deadLetters,
    lite,
    view: view.asView(),
    clock,
    now: () => clock.wall(),
    storeHost: '10.0.0.1:8081',
    brokerName: 'broker-0',
    delayMsMax: DELAY_MS_MAX,
    checkAfterMs: 0,
    createTopic: null,
    ...changes,
  }
  return { clock, view, operations, offsets, deadLetters, lite, context }
}

export function headFor(method: string, changes: Partial<CallHead> = {}): CallHead {
  return {
    method,
    requestKey: new Uint8Array(16).fill(5),
    remainingMs: 2500,
    clientId: 'host@1@0@abc',
    ...changes,
  }
}

export interface FakeCall extends CallContext {
  readonly aborter: AbortController
}

/** A call with the usual headers; `headers` adds or, with an empty text, takes away. */
export function callContext(deadlineMono: number, headers: Readonly<Record<string, string>> = {}): FakeCall {
  const all: Record<string, string> = {
    'x-mq-client-id': 'host@1@0@abc',
    'x-mq-language': 'JAVA',
    'x-mq-client-version': '5.2.1',
    ...headers,
  }
  const aborter = new AbortController()
  return {
    metadata: (name) => (all[name] === '' ? undefined : all[name]),
    peer: '10.0.0.9:5000',
    localAddress: '10.0.0.1:8081',
    deadlineMono,
    signal: aborter.signal,
    aborter,
  }
}

type DraftMessage = NonNullable<Draft<SendMessageRequest>['messages']>[number]

/** A message as a client sends it; the changes replace whole parts. */
export function draftMessage(changes: DraftMessage = {}): DraftMessage {
  return {
    topic: { resourceNamespace: '', name: 'orders' },
    userProperties: { region: 'north' },
    systemProperties: systemOf(),
    body: Buffer.from('hello'),
    ...changes,
  }
}

export function systemOf(
  changes: NonNullable<DraftMessage>['systemProperties'] = {},
): NonNullable<DraftMessage>['systemProperties'] {
  return {
    tag: 'created',
    keys: ['order-1'],
    messageId: '01A0B1C2D3E4F52F1A0C5B3D4E00000001',
    bodyEncoding: 1,
    messageType: 1,
    bornTimestamp: { seconds: 1_790_000_000, nanos: 123_000_000 },
    bornHost: 'worker-1',
    ...changes,
  }
}

/** The bytes of a SendMessageRequest. */
export function sendBytes(...messages: readonly DraftMessage[]): Buffer {
  return sendRequests.encode({ messages })
}
