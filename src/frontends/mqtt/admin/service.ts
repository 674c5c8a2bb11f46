/** `dledger.v1.Mqtt` on the client port. Each request goes unchanged to the leader of the home group. */
import { onCluster, onEvery, onTopic, type Permission } from '../../../auth/permission.ts'
import type { Action } from '../../../base/access/access.ts'
import { firstLevelOf } from '../../../base/mqtt/names.ts'
import type { DeclaredService } from '../../../core/admin-method.ts'
import type { GrpcServices } from '../../../core/front-end.ts'
import type { GroupLocator } from '../../../core/holder/group-locator.ts'
import { homeService } from '../../../core/holder/home-service.ts'
import type { Calls } from '../../../routing/calls/calls.ts'
import type { MqttCalls } from '../../../rpc/generated/mqtt-types.ts'
import type { MqttAdmin } from './mqtt-admin.ts'

const HOME = { filter: null, limits: {}, target: 'home', merge: null, console: 'exposed' } as const
const READ = { ...HOME, requires: () => [onCluster('List', 'Get')], audit: null }
const CHANGE = { ...HOME, requires: () => [onCluster('Update')] }
const RETAINED = {
  ...HOME,
  note: 'The topic is the first level; it is every topic if that level is empty, a wildcard or contains `%`.',
}

export const MQTT_SERVICE: DeclaredService<MqttCalls> = {
  name: 'dledger.v1.Mqtt',
  methods: {
    GetSummary: READ,
    ListSessions: READ,
    GetSession: READ,
    ListFilters: READ,
    // Sub does not suffice: the rules of a device may allow it fewer names than its first level has.
    ListRetained: { ...RETAINED, requires: ({ filter }) => [onFirstLevel(filter, 'Get')], audit: null },
    GetRetained: { ...RETAINED, requires: ({ name }) => [onFirstLevel(name, 'Get')], audit: null },
    Disconnect: { ...CHANGE, audit: ({ clientId }) => `MqttSession:${clientId}` },
    DeleteSession: { ...CHANGE, audit: ({ clientId }) => `MqttSession:${clientId}` },
    DeleteRetained: {
      ...RETAINED,
      requires: ({ filter }) => [onFirstLevel(filter, 'Delete')],
      audit: ({ filter, dryRun }) => `${dryRun ? 'dry run of ' : ''}MqttRetained:${filter}`,
    },
  },
}

export function mqttService(
  calls: Calls,
  locator: Pick<GroupLocator, 'at'>,
  open: () => Promise<MqttAdmin>,
): GrpcServices {
  return homeService<MqttCalls>({
    calls,
    locator,
    open,
    service: MQTT_SERVICE,
    protocol: 'MQTT',
    readId: 138,
    changeId: 139,
  })
}

/** A level with `%` names no topic, but a policy would take it for a namespace or a consumer group. */
function onFirstLevel(filter: string, action: Action): Permission {
  const first = firstLevelOf(filter)
  return first === '' || /[+#%]/.test(first) ? onEvery('Topic', action) : onTopic(first, action)
}
