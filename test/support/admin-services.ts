/** The declarations of every `dledger.v1` service of a member, without the parts that their handlers use. */
import { accessService } from '../../src/admin/grpc/access-service.ts'
import { adminService } from '../../src/admin/grpc/admin-service.ts'
import { clientsService } from '../../src/admin/grpc/clients-service.ts'
import { clusterService } from '../../src/admin/grpc/cluster-service.ts'
import { membersService } from '../../src/admin/grpc/members-service.ts'
import { monitorService } from '../../src/admin/grpc/monitor-service.ts'
import { queryService } from '../../src/admin/grpc/query-service.ts'
import { quotasService } from '../../src/admin/grpc/quotas-service.ts'
import { settingsService } from '../../src/admin/grpc/settings-service.ts'
import { snapshotService } from '../../src/admin/grpc/snapshot-service.ts'
import { storageService } from '../../src/admin/grpc/storage-service.ts'
import { transactionsService } from '../../src/admin/grpc/transactions-service.ts'
import { AMQP_SERVICE } from '../../src/amqp/admin/service.ts'
import { grpcService } from '../../src/core/admin-binding.ts'
import type { DeclaredService } from '../../src/core/admin-method.ts'
import { LEDGER_SERVICE } from '../../src/ledger-service/methods.ts'
import { MQTT_SERVICE } from '../../src/mqtt/admin/service.ts'
import { callsOf } from '../../src/rpc/protos.ts'
import type { Method } from '../../src/rpc/service.ts'
import type { CallTypes } from '../../src/rpc/typed-service.ts'

/** The id of the only topic, `t`. */
export const TOPIC_ID = 7

const machine = { topicById: (id: number) => (id === TOPIC_ID ? { name: 't' } : undefined) }
const parts = { admin: {}, broker: { machine } } as never

export const ADMIN_SERVICES = [
  adminService(parts),
  queryService(parts),
  storageService(parts),
  transactionsService(parts),
  clusterService(parts),
  clientsService(parts),
  MQTT_SERVICE,
  AMQP_SERVICE,
  LEDGER_SERVICE,
  membersService(parts),
  monitorService(parts, parts),
  quotasService(parts),
  snapshotService(parts, parts, parts),
  accessService(parts),
  settingsService(parts),
] as unknown as readonly DeclaredService<CallTypes>[]

const services = ADMIN_SERVICES.map((service) => {
  const methods = Object.values(callsOf(service.name)).map(
    ({ path }): Method => ({ type: 'unary', path, handle: async () => new Uint8Array() }),
  )
  return grpcService(service, methods, parts)
})

export const ADMIN_RULES = new Map(services.flatMap(({ rules }) => [...rules]))

/** With their declared limits and console exposure. */
export const ADMIN_METHODS = services.flatMap(({ methods }) => methods)
