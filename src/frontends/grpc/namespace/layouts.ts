/**
 * Where the messages of apache.rocketmq.v2 contain topic and group names, by field number. A test compares these
 * tables with the protocol definition.
 *
 * Pure.
 */
import type { NameLayout } from '../../../messaging/namespace/name-rewriter.ts'

/** The layouts of a method's request and response. */
export interface MethodLayout {
  readonly request: NameLayout
  readonly response: NameLayout
}

const QUEUE: NameLayout = { 1: 'topic' }
const MESSAGE: NameLayout = { 1: 'topic', 3: { 20: { 1: 'topicName' } } }
const SETTINGS: NameLayout = { 5: { 1: 'topic' }, 6: { 1: 'group', 2: { 1: 'topic' } } }
const TELEMETRY: NameLayout = { 2: SETTINGS, 5: { 1: MESSAGE }, 7: { 2: MESSAGE } }
const SUBSCRIPTION: NameLayout = { 1: 'group', 2: 'topic' }
const BY_TOPIC: NameLayout = { 1: 'topicName' }

function method(path: string, request: NameLayout, response: NameLayout = {}): [string, MethodLayout] {
  return [`/apache.rocketmq.v2.${path}`, { request, response: { 1: 'status', ...response } }]
}

/** By method path. A method that is absent carries no names. */
export const METHOD_LAYOUTS: ReadonlyMap<string, MethodLayout> = new Map([
  method('MessagingService/QueryRoute', { 1: 'topic' }, { 2: QUEUE }),
  method('MessagingService/QueryAssignment', { 1: 'topic', 2: 'group' }, { 2: { 1: QUEUE } }),
  method('MessagingService/Heartbeat', { 1: 'group' }),
  method('MessagingService/NotifyClientTermination', { 1: 'group' }),
  method('MessagingService/SendMessage', { 1: { 1: 'topic' } }),
  method('MessagingService/EndTransaction', { 1: 'topic' }),
  method('MessagingService/RecallMessage', { 1: 'topic' }),
  method('MessagingService/ReceiveMessage', { 1: 'group', 2: QUEUE }, { 2: MESSAGE }),
  method('MessagingService/PullMessage', { 1: 'group', 2: QUEUE }, { 2: MESSAGE }),
  method('MessagingService/AckMessage', { 1: 'group', 2: 'topic' }),
  method('MessagingService/ChangeInvisibleDuration', { 1: 'group', 2: 'topic' }),
  method('MessagingService/ForwardMessageToDeadLetterQueue', { 1: 'group', 2: 'topic' }),
  method('MessagingService/SyncLiteSubscription', { 2: 'topic', 3: 'group' }),
  method('MessagingService/UpdateOffset', { 1: 'group', 2: QUEUE }),
  method('MessagingService/GetOffset', { 1: 'group', 2: QUEUE }),
  method('MessagingService/QueryOffset', { 1: QUEUE }),
  method('MessagingService/Telemetry', TELEMETRY, TELEMETRY),

  method('Admin/GetTopicRoute', { 2: 'topic' }),
  method('Admin/DescribeTopicStatus', { 2: 'topic' }),
  method('Admin/ListSubscription', { 2: 'topic', 3: 'group' }, { 2: { ...SUBSCRIPTION, listed: true } }),
  method('Admin/DescribeSubscription', { 2: 'topic', 3: 'group' }, { 2: { 2: SUBSCRIPTION, listed: true } }),
  method('Admin/DeleteSubscription', { 2: 'topic', 3: 'group' }),
  method('Admin/DescribeGroupAccumulation', { 2: 'group', 3: 'topic' }, { 3: BY_TOPIC }),
  method('Admin/QueryTimeSpan', { 2: 'group', 3: 'topic' }, { 2: { 1: QUEUE } }),
  method('Admin/ResetGroupOffset', { 2: 'group', 3: 'topic' }),
  method('Admin/ListConsumerConnection', { 2: 'group', 3: 'topic' }),
  method(
    'Admin/GetConsumerRunningInfo',
    { 2: 'group' },
    { 2: { 2: BY_TOPIC, 3: { 1: QUEUE }, 4: BY_TOPIC } },
  ),
  method('Admin/PrintThreadStackTrace', { 3: 'group' }),
  method('Admin/VerifyMessage', { 3: 'group', 4: 'topic' }),
  method('Admin/QueryMessage', { 2: 'topic' }, { 2: MESSAGE }),
  method('Admin/AdminSendMessage', { 2: 'topic' }),
])
