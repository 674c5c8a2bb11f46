/** The commands that are named as in mqadmin. They only read, and cover every broker group that the name servers list. */
export const MQADMIN_COMMANDS: readonly string[] = [
  'clusterList',
  'brokerStatus',
  'topicList',
  'topicStatus',
  'topicRoute',
]
