/** The declarations of every `dledger.v1` service of a member, without the parts that their handlers use. */
import { accessService } from '../../src/frontends/admin/access-service.ts'
import { adminService } from '../../src/frontends/admin/admin-service.ts'
import { clientsService } from '../../src/frontends/admin/clients-service.ts'
import { clusterService } from '../../src/frontends/admin/cluster-service.ts'
import { membersService } from '../../src/frontends/admin/members-service.ts'
import { monitorService } from '../../src/frontends/admin/monitor-service.ts'
import { queryService } from '../../src/frontends/admin/query-service.ts'
import { quotasService } from '../../src/frontends/admin/quotas-service.ts'
import { settingsService } from '../../src/frontends/admin/settings-service.ts'
import { snapshotService } from '../../src/frontends/admin/snapshot-service.ts'
import { storageService } from '../../src/frontends/admin/storage-service.ts'
import { transactionsService } from '../../src/frontends/admin/transactions-service.ts'
import { AMQP_SERVICE } from '../../src/frontends/amqp/admin/service.ts'
import { grpcService } from '../../src/core/admin-binding.ts'
import type { DeclaredService } from '../../src/core/admin-method.ts'
import { LEDGER_SERVICE } from '../../src/frontends/ledger/methods.ts'
import { MQTT_SERVICE } from '../../src/frontends/mqtt/admin/service.ts'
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
