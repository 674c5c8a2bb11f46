/** `dledger.v1.Amqp` on the client port. Each request goes unchanged to the leader of the home group. */
import { authenticateCall } from '../../auth/grpc-caller.ts'
import { onCluster } from '../../auth/permission.ts'
import { AccessRefusal } from '../../auth/refusal.ts'
import { type AccessRules, typedRules } from '../../auth/rule.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Core } from '../../core/core.ts'
import type { GrpcServices } from '../../core/front-end.ts'
import type { GroupLocator } from '../../core/holder/group-locator.ts'
import { homeService } from '../../core/holder/home-service.ts'
import type {
  AmqpCalls,
  AmqpIdRequest,
  AmqpQueueList,
  AmqpSubscriptionList,
  ListAmqpBacklogsRequest,
} from '../../rpc/generated/amqp-types.ts'
import { callsOf } from '../../rpc/protos.ts'
import type { Method } from '../../rpc/service.ts'
import { failureOf } from '../../rpc/status.ts'
import type { AmqpAdmin } from './amqp-admin.ts'
import { seesAddress, visibleBacklogs } from './listings.ts'

const SERVICE = 'dledger.v1.Amqp'

export function amqpService(
  core: Pick<Core, 'calls' | 'access' | 'broker'>,
  locator: Pick<GroupLocator, 'at'>,
  open: () => Promise<AmqpAdmin>,
): GrpcServices {
  const service = homeService<AmqpCalls>({
    calls: core.calls,
    locator,
    open,
    service: SERVICE,
    protocol: 'AMQP',
    readId: 148,
    changeId: 149,
    changing: ['Disconnect', 'DeleteSubscription'],
    rules: amqpRules(),
  })
  return { ...service, methods: service.methods.map((method) => withVisibleBacklogs(method, core)) }
}

function withVisibleBacklogs(method: Method, { access, broker }: Pick<Core, 'access' | 'broker'>): Method {
  const { ListQueues, ListSubscriptions } = callsOf(SERVICE)
  const call = [ListQueues, ListSubscriptions].find((one) => one?.path === method.path)
  if (call === undefined || method.type !== 'unary') return method
  const handle: typeof method.handle = async (context, bytes) => {
    if (access.mode !== 'enforce') return method.handle(context, bytes)
    const caller = authenticateCall(access, context)
    if (caller instanceof AccessRefusal) throw failureOf(new BrokerError('FORBIDDEN', caller.message))
    if (caller.isSuper) return method.handle(context, bytes)
    const list = async (request: ListAmqpBacklogsRequest): Promise<AmqpQueueList | AmqpSubscriptionList> => {
      const response = await method.handle(context, Buffer.from(call.request.encode(request)))
      return call.response.decode(response) as AmqpQueueList | AmqpSubscriptionList
    }
    try {
      return call.response.encode(
        await visibleBacklogs(
          broker.scheduler,
          caller,
          call.request.decode(bytes) as ListAmqpBacklogsRequest,
          list,
        ),
      )
    } catch (error) {
      throw error instanceof BrokerError ? failureOf(error) : error
    }
  }
  return { ...method, handle }
}

/** As for other clients, these need the cluster. docs/reference/permissions.md has the same table. */
export function amqpRules(): AccessRules {
  const reading = { requires: () => [onCluster('List', 'Get')] }
  const changing = (kind: string) => ({
    requires: () => [onCluster('Update')],
    change: ({ id }: AmqpIdRequest) => `${kind}:${id}`,
  })
  return typedRules<AmqpCalls>(SERVICE, {
    GetSummary: reading,
    ListConnections: reading,
    GetConnection: {
      ...reading,
      filter: (detail, caller) => ({
        ...detail,
        links: detail.links.filter(({ address }) => seesAddress(caller, address)),
      }),
    },
    ListQueues: reading,
    ListSubscriptions: reading,
    Disconnect: changing('AmqpConnection'),
    DeleteSubscription: changing('AmqpSubscription'),
  })
}
