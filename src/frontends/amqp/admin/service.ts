/** `dledger.v1.Amqp` on the client port. Each request goes unchanged to the leader of the home group. */
import { authenticateCall } from '../../../auth/grpc-caller.ts'
import { onCluster } from '../../../auth/permission.ts'
import { AccessRefusal } from '../../../auth/refusal.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { DeclaredService } from '../../../core/admin-method.ts'
import type { Core } from '../../../core/core.ts'
import type { GrpcServices } from '../../../core/front-end.ts'
import type { GroupLocator } from '../../../core/holder/group-locator.ts'
import { homeService } from '../../../core/holder/home-service.ts'
import type {
  AmqpCalls,
  AmqpQueueList,
  AmqpSubscriptionList,
  ListAmqpBacklogsRequest,
} from '../../../rpc/generated/amqp-types.ts'
import { callsOf } from '../../../rpc/protos.ts'
import type { Method } from '../../../rpc/service.ts'
import { failureOf } from '../../../rpc/status.ts'
import type { AmqpAdmin } from './amqp-admin.ts'
import { seesAddress, visibleBacklogs } from './listings.ts'

const HOME = { filter: null, limits: {}, target: 'home', merge: null, console: 'exposed' } as const
const READ = { ...HOME, requires: () => [onCluster('List', 'Get')], audit: null }
const CHANGE = { ...HOME, requires: () => [onCluster('Update')] }
const BY_ADDRESS = {
  ...READ,
  note: 'Links, queues and subscriptions are listed with List/Get on their topic, and temporary ones with List/Get on every topic.',
}

export const AMQP_SERVICE: DeclaredService<AmqpCalls> = {
  name: 'dledger.v1.Amqp',
  methods: {
    GetSummary: READ,
    ListConnections: READ,
    GetConnection: {
      ...BY_ADDRESS,
      filter: (detail, caller) => ({
        ...detail,
        links: detail.links.filter(({ address }) => seesAddress(caller, address)),
      }),
    },
    // `withVisibleBacklogs` filters these two lists, because rows must be removed before paging.
    ListQueues: BY_ADDRESS,
    ListSubscriptions: BY_ADDRESS,
    Disconnect: { ...CHANGE, audit: ({ id }) => `AmqpConnection:${id}` },
    DeleteSubscription: { ...CHANGE, audit: ({ id }) => `AmqpSubscription:${id}` },
  },
}

export function amqpService(
  core: Pick<Core, 'calls' | 'access' | 'broker'>,
  locator: Pick<GroupLocator, 'at'>,
  open: () => Promise<AmqpAdmin>,
): GrpcServices {
  const service = homeService<AmqpCalls>({
    calls: core.calls,
    locator,
    open,
    service: AMQP_SERVICE,
    protocol: 'AMQP',
    readId: 148,
    changeId: 149,
  })
  return { ...service, methods: service.methods.map((method) => withVisibleBacklogs(method, core)) }
}

function withVisibleBacklogs(method: Method, { access, broker }: Pick<Core, 'access' | 'broker'>): Method {
  const { ListQueues, ListSubscriptions } = callsOf(AMQP_SERVICE.name)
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
