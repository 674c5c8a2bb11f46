/** The calls of dledger.v1.NameServer over a route table. */
import type { Clock, Logger } from '../base/ports.ts'
import type { NameServerCalls, RegisterRequest } from '../rpc/generated/namesrv-types.ts'
import type { CallContext, Method } from '../rpc/service.ts'
import { typedService } from '../rpc/typed-service.ts'
import { RouteTable } from './route-table.ts'
import type { RevocationReport } from '../rpc/tls/revocation-list.ts'

/** Decides who may register. */
export interface RegistrationGuard {
  /** Throws `BrokerError` FORBIDDEN unless the caller may speak for the group of the request. */
  check(context: CallContext, request: RegisterRequest): void
  /** What members are to report about the security of this name server. */
  readonly note: string | undefined
  readonly revocationReport?: RevocationReport
}

/** What the service needs from outside. */
export interface NameServiceOptions {
  readonly clock: Clock
  readonly logger: Logger
  /** Default: anyone may register. */
  readonly guard?: RegistrationGuard
  /** Default: a table of its own. */
  readonly table?: RouteTable
}

/** The methods to serve. */
export function nameService(options: NameServiceOptions): readonly Method[] {
  const table = options.table ?? new RouteTable()
  const now = (): number => options.clock.mono()
  return typedService<NameServerCalls>('dledger.v1.NameServer', {
    Register: (context, request) => {
      options.guard?.check(context, request)
      logLeader(table, request, now(), options.logger)
      table.register(request, now())
      const securityNote = options.guard?.note
      return Promise.resolve(securityNote === undefined ? {} : { securityNote })
    },
    DescribeCluster: (_, { group, cluster }) =>
      Promise.resolve({ groups: table.groups(now(), group, cluster), ...options.guard?.revocationReport }),
    DescribeTopicRoute: (_, { topic }) => Promise.resolve(table.topicRoute(topic, now())),
  })
}

function logLeader(table: RouteTable, request: RegisterRequest, nowMs: number, logger: Logger): void {
  const { group, clusterId, leaderId, term } = request
  const known = table.groups(nowMs, group).find((one) => one.clusterId === clusterId)
  if (known === undefined) logger.info({ group, clusterId }, 'a broker group registered')
  if (leaderId !== 0 && term > (known?.term ?? 0))
    logger.info({ group, leaderId, term }, 'a leader registered')
}
