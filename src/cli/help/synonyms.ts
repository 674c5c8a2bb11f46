/** The words that users of rpk, nats, Kafka's tools and mqadmin type, and the commands that they mean here. */

/** For each word of a command, the words that may stand for it. The first command that exists at that place is meant. */
export const WORD_SYNONYMS: ReadonlyMap<string, readonly string[]> = listsOf({
  topic: 'stream str queue subject',
  group: 'consumer con consumer-group consumergroup',
  subscription: 'sub',
  message: 'msg',
  member: 'node',
  context: 'ctx profile',
  dlq: 'dead-letter deadletter',
  transaction: 'tx txn',
  config: 'setting configuration',
  list: 'ls report',
  create: 'add new make',
  add: 'create new',
  describe: 'info show get inspect status state view lag',
  show: 'info describe get inspect view list ls',
  get: 'info describe show view list ls',
  update: 'edit alter alter-config modify set change',
  set: 'create add edit update grant',
  delete: 'rm del remove drop destroy revoke',
  remove: 'rm del delete',
  unset: 'rm del delete remove',
  purge: 'clear truncate empty',
  reset: 'seek rewind reset-offsets',
  redrive: 'retry replay requeue resend',
  use: 'select switch',
  query: 'find',
})

/** By command of `dledger-cli`, the phrases that mean it. */
export const CLI_PHRASES: ReadonlyMap<string, readonly string[]> = listsOf(
  {
    produce:
      'send, pub, publish, put, send message, publish message, message send, topic produce, topic send, topic publish, topic pub',
    consume:
      'sub, subscribe, receive, recv, read, poll, receive message, message receive, topic consume, topic read, topic subscribe, consumer next',
    status:
      'health, ping, top, show status, get status, describe cluster, cluster health, cluster info, cluster status, cluster describe, cluster metadata, broker status, server info, server check, server ping, server report',
    'topic list': 'topics',
    'group list': 'groups',
    'topic tail': 'tail, topic watch, topic follow',
    'message browse': 'browse, peek, stream view, topic messages, topic peek, message list, list messages',
    'message search': 'search',
    trace: 'message trace',
    'group describe': 'lag, backlog, group backlog, group progress',
    'group why': 'why',
    'group reset': 'offset reset, reset offset, reset offsets, seek',
    'ledger status': 'ledger info, ledger describe, ledger show',
    'offset show': 'group offsets',
    'member list': 'brokers, broker list, list brokers, server list, server ls',
    'member transfer': 'transfer-leader, leader transfer',
    'snapshot backup': 'backup',
    'debug bundle': 'bundle',
    config: 'cluster config',
    user: 'security user, acl user',
    acl: 'security acl',
    '--version': 'version',
  },
  ', ',
)

/** By command of `dledger`, the words that mean it. */
export const SERVER_PHRASES: ReadonlyMap<string, readonly string[]> = listsOf(
  {
    dev: 'start, up, run, serve, container start, server run',
    broker: 'mqbroker',
    namesrv: 'mqnamesrv, nameserver, name-server',
  },
  ', ',
)

/** By command of `dledger-cli`, the commands of mqadmin that it replaces. */
export const MQADMIN_PHRASES: ReadonlyMap<string, readonly string[]> = listsOf({
  'topic create': 'updateTopic',
  'topic update': 'updateTopicPerm',
  'topic delete': 'deleteTopic',
  'topic list': 'statsAll',
  'topic describe': 'topicClusterList',
  'group create': 'updateSubGroup',
  'group delete': 'deleteSubGroup',
  'group describe': 'consumerProgress getConsumerConfig',
  'group reset': 'resetOffsetByTime skipAccumulatedMessage',
  'client list': 'consumerConnection producerConnection consumerStatus',
  produce: 'sendMessage',
  consume: 'consumeMessage',
  'message get': 'queryMsgById queryMsgByUniqueKey',
  'message query': 'queryMsgByKey',
  'message browse': 'queryMsgByOffset printMsg printMsgByQueue',
  trace: 'queryMsgTraceById',
  'config get': 'getBrokerConfig',
  'config set': 'updateBrokerConfig',
  'user create': 'createUser',
  'user update': 'updateUser',
  'user delete': 'deleteUser',
  'user describe': 'getUser',
  'user list': 'listUser',
  'acl set': 'createAcl updateAcl',
  'acl delete': 'deleteAcl',
  'acl list': 'getAcl listAcl',
})

function listsOf(table: Readonly<Record<string, string>>, separator: string = ' '): Map<string, string[]> {
  return new Map(Object.entries(table).map(([name, words]) => [name, words.toLowerCase().split(separator)]))
}
