/** The process of a member in the service ring: `openProcess` with the sizes and conditions of the seed. */
import { planMemory } from '../../../../src/base/memory/memory-plan.ts'
import { CONFIG_DEFAULTS } from '../../../../src/config/config.ts'
import { turnUnitsOf } from '../settings.ts'
import { INDEX_RUN_WORDS } from './data-directory.ts'
import type { Host } from './host.ts'
import type { ProcessPorts, Service } from './member.ts'
import { openProcess, VOLATILE_INDEX } from './process.ts'

/** An empty, automatically created group is reclaimed after this time. */
const GROUP_IDLE_MS = 2000

export async function openServiceProcess(host: Host, ports: ProcessPorts): Promise<Service | undefined> {
  const { cluster, member } = host
  const limitBytes = member.memoryLimitBytes
  const service = await openProcess(host, ports, {
    sockets: cluster.network.boot(host),
    config: {
      // The condition `namespaces` checks the groups that do not isolate.
      namespaces: { isolate: false },
      transactions: { ...CONFIG_DEFAULTS.transactions, checkIntervalMs: 8000, checksMax: 1000 },
      ...(Number.isFinite(limitBytes) && {
        memory: { limitBytes },
        clients: { ...CONFIG_DEFAULTS.clients, memoryBytes: planMemory(limitBytes).clientBytes },
      }),
    },
    platform: {
      limits: { turnUnits: turnUnitsOf(cluster.settings), groupIdleMs: GROUP_IDLE_MS },
      // Two of three members always count as busy.
      activeMs: () => (member.id === 1 ? 0 : ports.clock.mono()),
      indexStore: { ...VOLATILE_INDEX, runWords: INDEX_RUN_WORDS },
    },
    hasSmallSteps: cluster.settings.faults.has('smallSteps'),
    checkTransaction: (id, stored, topic) => cluster.checkTransaction(topic, id, stored),
  })
  if (service === undefined) return undefined
  // Only this ring has namespaces, and rate quotas that the members share.
  service.parts.isolation.start()
  service.parts.quotaExchange.start()
  reloadAccess(host, service)
  return service
}

/** Applies the group's `authMode`, as SIGHUP does. */
export function reloadAccess({ cluster }: Host, { access, parts: { config } }: Service): void {
  access.prepareReload({ ...config, auth: { ...config.auth, mode: cluster.authMode } })()
}
