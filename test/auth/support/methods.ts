/** Every method of the client port by the definition files, each with a request and the least that it needs. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { loadSync, type MethodDefinition } from '@grpc/proto-loader'

const PROTO = join(import.meta.dirname, '..', '..', '..', 'proto')
const FILES = readdirSync(PROTO, { recursive: true, encoding: 'utf8' }).filter((name) =>
  name.endsWith('.proto'),
)

export type Definition = MethodDefinition<object, object>

/** By path. The name server listens elsewhere. */
export const DEFINITIONS: ReadonlyMap<string, Definition> = new Map(
  Object.values(loadSync(FILES, { includeDirs: [PROTO], longs: Number, defaults: true, oneofs: true }))
    .filter((definition) => !('format' in definition))
    .flatMap((service) => Object.values(service as Record<string, Definition>))
    .filter(({ path }) => !path.startsWith('/dledger.v1.NameServer/'))
    .map((definition) => [definition.path, definition]),
)

export interface MethodCase {
  readonly path: string
  /** `ACTION RESOURCE` for each permission. */
  readonly needs: 'open' | 'user' | 'superUser' | readonly string[]
  readonly request: object
  /** The handler's own error, for a request that names a client, member, message or receipt that does not exist. */
  readonly error?: string | undefined
}

type Row = readonly [name: string, needs: MethodCase['needs'], request: object, error?: string]

/** In this order the requests succeed against an empty group, and leave it empty. */
export function methodCases(leaderId: number): readonly MethodCase[] {
  const topic = { name: 't' }
  const group = { name: 'g' }
  const queue = { topic, id: 0, broker: { name: 'broker-test' } }
  const filterExpression = { type: 1, expression: '*' }
  const seconds = (count: number): object => ({ seconds: count })
  const pub = ['Pub Topic:t']
  const sub = ['Sub Topic:t', 'Sub Group:g']
  const systemProperties = { messageId: 'M1', keys: ['k'], messageType: 1, bodyEncoding: 1 }
  const append = { ledger: 'l', entries: [Buffer.from('entry')] }
  const service = (name: string, ...rows: Row[]): MethodCase[] =>
    rows.map(([method, needs, request, error]) => ({ path: `/${name}/${method}`, needs, request, error }))
  return [
    ...service('grpc.health.v1.Health', ['Check', 'open', {}], ['Watch', 'open', {}]),
    ...service('grpc.reflection.v1.ServerReflection', ['ServerReflectionInfo', 'user', { listServices: '' }]),
    ...service('grpc.reflection.v1alpha.ServerReflection', [
      'ServerReflectionInfo',
      'user',
      { listServices: '' },
    ]),
    ...service(
      'dledger.v1.Admin',
      ['DescribeMember', ['Get Cluster:*'], {}],
      ['DescribeConfig', 'superUser', {}],
      ['GetMetrics', 'superUser', {}],
      ['ProbeLink', ['Get Cluster:*'], {}],
      ['CreateTopic', ['Create Topic:t'], { name: 't', queueCount: 1 }],
      ['CreateTopic', ['Create Topic:copy'], { name: 'copy', queueCount: 1 }],
      ['UpdateTopic', ['Update Topic:t'], { name: 't', retentionMs: 86_400_000 }],
      ['ListTopics', ['List Topic:t'], {}],
      ['DescribeTopic', ['Get Topic:t'], topic],
      ['StartForward', ['Update Topic:t', 'Sub Topic:t', 'Pub Topic:copy'], { from: 't', to: 'copy' }],
      ['ListForwards', ['List Topic:t'], {}],
      ['StopForward', ['Update Topic:t'], { from: 't', to: 'copy' }],
      ['CreateGroup', ['Create Group:g'], { name: 'g', start: 'earliest' }],
      ['UpdateGroup', ['Update Group:g'], { name: 'g', attemptsMax: 5 }],
      ['ListGroups', ['List Group:g'], {}],
      ['DescribeGroup', ['Get Group:g'], group],
      ['CreateSubscription', sub, { group: 'g', topic: 't' }],
      ['ListSubscriptions', ['List Group:g'], {}],
      ['DescribeSubscription', ['Get Group:g', 'Get Topic:t'], { group: 'g', topic: 't' }],
      [
        'UpdateSubscription',
        ['Update Group:g', 'Get Topic:t'],
        { group: 'g', topic: 't', keepUnconsumed: true },
      ],
      ['DeleteSubscription', ['Update Group:g', 'Get Topic:t'], { group: 'g', topic: 't' }],
    ),
    ...service(
      'apache.rocketmq.v2.MessagingService',
      ['QueryRoute', pub, { topic }],
      ['Telemetry', pub, { settings: { clientType: 1, publishing: { topics: [topic] } } }],
      ['SendMessage', pub, { messages: [{ topic, systemProperties, body: Buffer.from('body') }] }],
      ['RecallMessage', pub, { topic, recallHandle: 'none' }, 'status 50001'],
      [
        'EndTransaction',
        pub,
        { topic, messageId: 'M1', transactionId: 'none', resolution: 1 },
        'status 40008',
      ],
      ['Heartbeat', ['Sub Group:g'], { group, clientType: 3 }],
      ['QueryAssignment', sub, { topic, group }],
      [
        'ReceiveMessage',
        sub,
        {
          group,
          messageQueue: queue,
          filterExpression,
          batchSize: 1,
          invisibleDuration: seconds(30),
          longPollingTimeout: seconds(5),
        },
      ],
      [
        'AckMessage',
        sub,
        { group, topic, entries: [{ messageId: 'M1', receiptHandle: 'none' }] },
        'status 40013',
      ],
      [
        'ChangeInvisibleDuration',
        sub,
        { group, topic, receiptHandle: 'none', invisibleDuration: seconds(30) },
        'status 40013',
      ],
      ['ForwardMessageToDeadLetterQueue', sub, { group, topic, receiptHandle: 'none' }, 'status 40013'],
      [
        'PullMessage',
        sub,
        {
          group,
          messageQueue: queue,
          filterExpression,
          offset: 0,
          batchSize: 1,
          longPollingTimeout: seconds(5),
        },
      ],
      ['UpdateOffset', sub, { group, messageQueue: queue, offset: 1 }],
      ['GetOffset', sub, { group, messageQueue: queue }],
      ['QueryOffset', ['Sub Topic:t'], { messageQueue: queue }],
      ['SyncLiteSubscription', sub, { topic, group, liteTopicSet: ['one'] }, 'status 40002'],
      ['NotifyClientTermination', ['Sub Group:g'], { group }],
    ),
    ...service(
      'dledger.v1.Query',
      ['GetMessage', ['Get Topic:*', 'Get Group:*'], { messageId: 'M1' }],
      ['GetMessage', ['Get Topic:t'], { messageId: 'M1', topic: 't' }],
      ['QueryMessages', ['Get Topic:t'], { topic: 't', key: 'k' }],
      ['BrowseMessages', ['Sub Topic:t'], { topic: 't' }],
      ['BrowseMessages', ['Get Group:g'], { topic: '%DLQ%g' }, 'TOPIC_NOT_FOUND'],
      ['CountDelayedMessages', ['List Topic:t'], {}],
      ['ListDelayedMessages', ['Get Topic:t'], { topic: 't' }],
      ['TraceMessage', ['Get Topic:*', 'Get Group:*'], { messageId: 'M1' }],
      ['TraceMessage', ['Get Topic:t'], { messageId: 'M1', topic: 't' }],
    ),
    ...service(
      'dledger.v1.Storage',
      ['PurgeTopic', ['Delete Topic:t'], { name: 't', dryRun: true }],
      ['ScanTopic', 'superUser', { name: 't', session: 's' }],
      ['DescribeHistory', 'superUser', { index: 1 }],
      ['FindOrigins', 'superUser', { name: 't', origins: [{ position: 1, check: 1 }] }],
      ['PrepareReaders', 'superUser', { readers: [{ group: 'g', topic: 't' }] }],
      [
        'Resend',
        'superUser',
        { name: 't', items: [{ position: 1, check: 1, bytes: Buffer.of(1) }] },
        'BAD_REQUEST',
      ],
      ['ResendRecalls', 'superUser', { sends: [{ position: 1, check: 1 }] }],
      ['RestoreMessages', 'superUser', { name: 't', session: 's', sequence: 1 }],
      ['PlanCompaction', ['Update Cluster:*'], {}],
      ['Compact', ['Update Cluster:*'], { target: 0 }],
    ),
    ...service(
      'dledger.v1.Transactions',
      ['List', ['Get Topic:*'], {}],
      ['List', ['Get Topic:t'], { topic: 't' }],
      ['Show', ['Get Topic:*'], { transactionId: 'none' }, 'INVALID_TRANSACTION_ID'],
      ['End', ['Update Topic:*'], { transactionId: 'none' }, 'INVALID_TRANSACTION_ID'],
    ),
    ...service(
      'dledger.v1.Mqtt',
      ['GetSummary', ['List Cluster:*'], {}],
      ['ListSessions', ['List Cluster:*'], {}],
      ['GetSession', ['List Cluster:*'], { clientId: 'none' }, 'CLIENT_NOT_FOUND'],
      ['ListFilters', ['List Cluster:*'], {}],
      ['ListRetained', ['Get Topic:t'], { filter: 't/#' }],
      ['ListRetained', ['Get Topic:*'], {}],
      ['GetRetained', ['Get Topic:t'], { name: 't/a' }],
      ['Disconnect', ['Update Cluster:*'], { clientId: 'none' }, 'CLIENT_NOT_FOUND'],
      ['DeleteSession', ['Update Cluster:*'], { clientId: 'none' }, 'CLIENT_NOT_FOUND'],
      ['DeleteRetained', ['Delete Topic:t'], { filter: 't/#' }],
    ),
    ...service(
      'dledger.v1.Amqp',
      ['GetSummary', ['List Cluster:*'], {}],
      ['ListConnections', ['List Cluster:*'], {}],
      ['GetConnection', ['List Cluster:*'], { id: 1 }, 'CLIENT_NOT_FOUND'],
      ['ListQueues', ['List Cluster:*'], {}],
      ['ListSubscriptions', ['List Cluster:*'], {}],
      ['Disconnect', ['Update Cluster:*'], { id: 1 }, 'CLIENT_NOT_FOUND'],
      ['DeleteSubscription', ['Update Cluster:*'], { id: 1 }, 'GROUP_NOT_FOUND'],
    ),
    ...service(
      'dledger.v1.Clients',
      ['List', ['List Cluster:*'], {}],
      ['List', ['Get Group:g'], { group: 'g' }],
      ['Stack', ['Update Cluster:*'], { clientId: 'none' }, 'CLIENT_NOT_FOUND'],
      ['Verify', ['Update Cluster:*', 'Get Topic:t'], { clientId: 'none', topic: 't' }, 'CLIENT_NOT_FOUND'],
      ['Reconnect', ['Update Cluster:*'], { clientId: 'none' }, 'CLIENT_NOT_FOUND'],
    ),
    ...service(
      'apache.rocketmq.v2.Admin',
      ['ChangeLogLevel', 'superUser', { level: 2 }],
      ['DescribeTopicStatus', ['Get Topic:t'], { topic }],
      ['GetTopicRoute', ['Get Topic:t'], { topic }],
      ['ListSubscription', ['Get Topic:t'], { topic }],
      ['DescribeSubscription', ['Get Group:g'], { group }],
      ['DescribeGroupAccumulation', ['Get Group:g'], { group }],
      ['QueryTimeSpan', ['Get Group:g'], { group }],
      ['ListConsumerConnection', ['Get Group:g'], { group }],
      ['GetConsumerRunningInfo', ['Get Group:g'], { group, clientId: 'none' }, 'status 40400'],
      ['PrintThreadStackTrace', ['Update Cluster:*'], { group, clientId: 'none' }, 'status 40400'],
      [
        'VerifyMessage',
        ['Update Cluster:*', 'Get Topic:t'],
        { clientId: 'none', topic, messageId: 'M1' },
        'status 40400',
      ],
      ['QueryMessage', ['Get Topic:*', 'Get Group:*'], { messageId: 'M1' }],
      ['QueryMessage', ['Get Topic:t'], { topic, messageKey: 'k' }],
      ['AdminSendMessage', pub, { topic, body: Buffer.from('body') }],
      ['ResetGroupOffset', ['Update Group:g', 'Get Topic:t'], { group, topic, resetTimestamp: seconds(1) }],
      ['GetProxyRuntimeStats', ['Get Cluster:*'], {}],
      ['DeleteSubscription', ['Update Group:g', 'Get Topic:t'], { group, topic }],
    ),
    ...service(
      'dledger.v1.Admin',
      ['InspectGroup', ['Get Group:g'], { group: 'g' }],
      [
        'ReleaseMessage',
        ['Update Group:g', 'Sub Topic:t'],
        { group: 'g', topic: 't', offset: 1_000_000 },
        'BAD_REQUEST',
      ],
      [
        'SkipMessage',
        ['Update Group:g', 'Sub Topic:t'],
        { group: 'g', topic: 't', offset: 1_000_000 },
        'BAD_REQUEST',
      ],
      ['EndFilter', ['Update Group:g', 'Sub Topic:t'], { group: 'g', topic: 't', filterId: '0a1b2c3d' }],
      ['PreviewReset', ['Get Group:g', 'Get Topic:t'], { group: 'g', topic: 't', to: 'earliest' }],
      ['ResetOffsets', ['Update Group:g', 'Sub Topic:t'], { group: 'g', topic: 't', to: 'earliest' }],
      ['RedriveDeadLetters', ['Update Group:g', 'Sub Topic:t'], { group: 'g', to: 't' }, 'BAD_REQUEST'],
      [
        'RedriveSelectedDeadLetters',
        ['Update Group:g', 'Sub Topic:t'],
        { group: 'g', to: 't', letters: [{ queueId: 0, offset: 0 }] },
        'BAD_REQUEST',
      ],
      ['DeleteGroup', ['Delete Group:g'], group],
      ['DeleteTopic', ['Delete Topic:t'], topic],
      ['DeleteTopic', ['Delete Topic:copy'], { name: 'copy' }],
    ),
    ...service(
      'dledger.v1.Ledger',
      ['Append', ['Pub Ledger:l'], append, 'LEDGER_NOT_FOUND'],
      ['CreateLedger', ['Create Ledger:l'], { name: 'l' }],
      ['Append', ['Pub Ledger:l'], append],
      ['AppendStream', ['Pub Ledger:l'], append],
      ['Campaign', ['Pub Ledger:l'], { ledger: 'l', candidateId: 'c' }],
      ['Resign', ['Pub Ledger:l'], { ledger: 'l', candidateId: 'c' }],
      ['DeposeWriter', ['Update Ledger:l'], { ledger: 'l', token: 1 }],
      ['WatchWriter', ['Get Ledger:l'], { ledger: 'l' }],
      ['Read', ['Sub Ledger:l'], { ledger: 'l' }],
      ['ReadPage', ['Sub Ledger:l'], { ledger: 'l' }],
      ['Status', ['Get Ledger:l'], { ledger: 'l' }],
      ['UpdateLedger', ['Update Ledger:l'], { name: 'l', entriesMax: 1000 }],
      [
        'SaveSnapshot',
        ['Pub Ledger:l', 'Delete Ledger:l'],
        { ledger: 'l', uploadId: 'u', index: 1, appendedAtMs: 1, checksum: 0 },
        'LEDGER_FORKED',
      ],
      ['AbortSnapshot', ['Pub Ledger:l', 'Delete Ledger:l'], { ledger: 'l', uploadId: 'u' }],
      ['DiscardSnapshot', ['Delete Ledger:l'], { ledger: 'l', index: 1, savedAtMs: 1 }],
      ['LoadSnapshot', ['Sub Ledger:l'], { ledger: 'l' }],
      ['ListLedgers', ['List Ledger:l'], {}],
      ['Trim', ['Delete Ledger:l'], { ledger: 'l', firstIndex: 2 }],
      ['DeleteLedger', ['Delete Ledger:l'], { name: 'l' }],
      ['Transfer', ['Update Cluster:*'], { to: leaderId }],
      ['ChangeMembers', 'superUser', {}, 'BAD_REQUEST'],
    ),
    ...service(
      'dledger.v1.Members',
      ['List', ['List Cluster:*'], {}],
      ['Add', 'superUser', { id: 9 }, 'ILLEGAL_OPERATION'],
      ['Replace', 'superUser', { id: 9 }, 'BAD_REQUEST'],
      ['Update', 'superUser', { id: 9 }, 'BAD_REQUEST'],
      ['Promote', 'superUser', { id: 9 }, 'ILLEGAL_OPERATION'],
      ['SwitchSite', 'superUser', { site: 'nowhere' }, 'ILLEGAL_OPERATION'],
      ['Remove', 'superUser', { id: 9 }, 'ILLEGAL_OPERATION'],
      ['Transfer', ['Update Cluster:*'], { to: leaderId }],
    ),
    ...service(
      'dledger.v1.Monitor',
      ['GetStatus', ['Get Cluster:*'], {}],
      ['GetHistory', ['Get Cluster:*'], {}],
      ['ListEvents', ['Get Cluster:*'], {}],
    ),
    ...service('dledger.v1.Calls', ['Share', 'user', { method: 'SendMessage', requests: [Buffer.alloc(0)] }]),
    ...service('dledger.v1.Quotas', ['List', 'superUser', {}]),
    ...service(
      'dledger.v1.Cluster',
      ['Inventory', 'superUser', { salt: 'sixteen-characters' }],
      ['Probe', 'superUser', {}],
      ['Record', 'superUser', {}, 'BAD_REQUEST'],
      ['List', ['List Cluster:*'], {}],
      ['Sync', 'superUser', {}, 'ILLEGAL_OPERATION'],
      ['ExtendTopics', ['Update Cluster:*', 'Create Topic:t'], { topics: ['t'] }, 'ILLEGAL_OPERATION'],
      ['ExtendTopics', ['Update Cluster:*', 'Create Topic:*'], { all: true }, 'ILLEGAL_OPERATION'],
      ['Drain', 'superUser', { group: 'none' }, 'ILLEGAL_OPERATION'],
      ['Remove', 'superUser', { group: 'none' }, 'ILLEGAL_OPERATION'],
      ['EndHold', 'superUser', { brokerGroup: 'none' }, 'ILLEGAL_OPERATION'],
    ),
    ...service(
      'dledger.v1.Settings',
      ['List', 'superUser', {}],
      ['Preview', 'superUser', { changes: [{ scope: 'group', key: 'retention.awayBytes', value: 0 }] }],
      ['Change', 'superUser', { changes: [{ scope: 'group', key: 'retention.awayBytes' }] }],
    ),
    ...service(
      'dledger.v1.Snapshots',
      ['Save', ['Backup Cluster:*'], {}],
      ['Copy', ['Backup Cluster:*'], {}],
      ['ListGroups', ['Backup Cluster:*'], {}],
      ['Record', ['Backup Cluster:*'], { clusterId: 'other' }, 'ILLEGAL_OPERATION'],
    ),
    ...service(
      'dledger.v1.Access',
      ['CreateUser', 'superUser', { name: 'u', secretKey: 'secret-of-u' }],
      ['UpdateUser', 'superUser', { name: 'u', secretKey: 'secret-of-u-2' }],
      ['GetUser', 'superUser', { name: 'u' }],
      ['ListUsers', 'superUser', {}],
      ['SetPolicy', 'superUser', { user: 'u', entries: [{ resource: 'Topic:t', actions: ['Pub'] }] }],
      ['ListPolicies', 'superUser', {}],
      ['DeletePolicy', 'superUser', { user: 'u', resources: ['Topic:t'] }],
      ['DeleteUser', 'superUser', { name: 'u' }],
    ),
  ]
}
