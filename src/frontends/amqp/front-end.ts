/** The entry point of the front end for AMQP 1.0. Every member serves the store; one with an `amqp` section also serves clients. */
import { amqpClients } from './admin/clients.ts'
import type { Core } from '../../core/core.ts'
import type { FrontEnd } from '../../core/front-end.ts'
import { holderMetrics } from './admin/holder-metrics.ts'
import { amqpService } from './admin/service.ts'
import type { ClientService } from './client-service.ts'
import { serveStore, storeAt } from './store-calls.ts'

export function amqpFrontEnd(core: Core): FrontEnd {
  const { config, broker, links, homeGroup } = core
  serveStore(links.calls, broker.amqp)
  let service: ClientService | undefined
  return {
    clients: amqpClients(core.broker.machine, config.group),
    grpc: amqpService(core, homeGroup, async () => {
      const { AmqpAdmin } = await import('./admin/amqp-admin.ts')
      return new AmqpAdmin(broker, config.group)
    }),
    metrics: () => (service === undefined ? [] : holderMetrics(service.holder)),
    setTls: (tls) => service?.listeners.setTls(tls),
    listen: async (tls) => {
      if (config.amqp === undefined) return
      const { ClientService } = await import('./client-service.ts')
      service = new ClientService(core, config.amqp, storeAt(links.calls, homeGroup))
      await service.listeners.listen(tls)
    },
    disconnect: (graceMs) => service?.close(graceMs),
  }
}
