/** The methods that `api/rpc` serves. A `dledger.v1` method declares its own exposure. */
import type { ConsoleExposure, Method } from '../../rpc/service.ts'
import type { CallName } from './api.ts'

const APACHE_CALLS: ReadonlyMap<string, ConsoleExposure> = new Map<CallName, ConsoleExposure>([
  ['apache.rocketmq.v2.Admin/AdminSendMessage', 'sending'],
  ['apache.rocketmq.v2.Admin/DescribeTopicStatus', 'exposed'],
  ['apache.rocketmq.v2.Admin/DescribeSubscription', 'exposed'],
  ['apache.rocketmq.v2.Admin/ListSubscription', 'exposed'],
  ['apache.rocketmq.v2.Admin/QueryTimeSpan', 'exposed'],
  ['apache.rocketmq.v2.MessagingService/QueryRoute', 'exposed'],
  ['apache.rocketmq.v2.MessagingService/SendMessage', 'sending'],
  ['apache.rocketmq.v2.MessagingService/RecallMessage', 'exposed'],
])

/** The exposure of the method `service/Method`, which is `hidden` for an unknown name. */
export function exposureOf(name: string, methods: readonly Method[]): ConsoleExposure {
  return APACHE_CALLS.get(name) ?? methods.find(({ path }) => path === `/${name}`)?.console ?? 'hidden'
}
