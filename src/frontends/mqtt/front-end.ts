/** The entry point of the front end for MQTT. Every member serves the store; one with an `mqtt` section also serves clients. */
import { mqttClients } from './admin/clients.ts'
import type { Core } from '../../core/core.ts'
import type { FrontEnd } from '../../core/front-end.ts'
import { revokedWillsJob } from './access/revoked-wills.ts'
import { suspensionOf } from './access/session-access.ts'
import { holderMetrics } from './admin/holder-metrics.ts'
import { mqttService } from './admin/service.ts'
import type { ClientService } from './client-service.ts'
import { openMqttGroups } from './groups/mqtt-groups.ts'

export function mqttFrontEnd(core: Core): FrontEnd {
  const { config, clock } = core
  const logger = core.logger.child({ part: 'mqtt' })
  const groups = openMqttGroups({ broker: core.broker, links: core.links, clock, logger }, core.homeGroup)
  const { relay } = groups
  const wills = revokedWillsJob(core)
  let service: ClientService | undefined
  return {
    clients: mqttClients(core.broker.machine, config.group),
    grpc: mqttService(core.calls, core.homeGroup, async () => {
      const { MqttAdmin } = await import('./admin/mqtt-admin.ts')
      return new MqttAdmin(core.broker, config.group, (one) => suspensionOf(core.access, one))
    }),
    metrics: () => (service === undefined ? [] : holderMetrics(service.holder)),
    facts: () => ({ jobs: [relay.health, wills.health] }),
    applied: () => relay.applied(),
    setTls: (tls) => service?.listeners.setTls(tls),
    listen: async (tls) => {
      if (config.mqtt === undefined) return
      const { ClientService } = await import('./client-service.ts')
      service = new ClientService(core, config.mqtt, groups.store)
      await service.listeners.listen(tls)
    },
    start: () => {
      wills.start()
      relay.start()
    },
    disconnect: (graceMs) => service?.close(graceMs),
    close: () => {
      wills.stop()
      relay.stop()
    },
  }
}
