/** Wires the monitor and its sampler to an open member. */
import { randomUUID } from 'node:crypto'
import { monitorService } from './monitor-service.ts'
import { Monitor, type MonitorOptions } from '../../health/monitor/monitor.ts'
import { startSampler } from '../../health/monitor/sampler.ts'
import { TotalLag } from '../../health/monitor/total-lag.ts'
import { catalogSummary } from '../../health/status/cluster/describe-cluster.ts'
import { describeMember } from '../../health/status/member/describe-member.ts'
import type { Signal } from '../../base/signal.ts'
import { sharedConsoleUrl } from '../../config/console-url.ts'
import type { Core } from '../../core/core.ts'
import type { CatalogSummary, MemberStatus } from '../../rpc/generated/admin-types.ts'
import { codecOf } from '../../rpc/protos.ts'

export class MemberMonitor {
  readonly service: ReturnType<typeof monitorService>
  readonly #core: Core
  readonly #monitor: Monitor
  readonly #instance = randomUUID()
  #catalogChanges = 0

  constructor(core: Core) {
    const { broker, links, access, facts, process, clock } = core
    this.#core = core
    const codec = codecOf<MemberStatus>('dledger.v1.MemberStatus')
    const usersOnly = (): CatalogSummary =>
      catalogSummary({
        topics: () => [],
        topicById: () => undefined,
        forwards: () => [],
        groups: () => [],
        amqp: broker.machine.amqp,
        users: broker.machine.users,
        settings: () => broker.machine.settings(),
      })
    this.#monitor = new Monitor({
      members: () => this.#members(),
      links,
      status: {
        encoded: (withLists) => codec.encode(describeMember(facts(), withLists ? catalogSummary : usersOnly)),
        decode: codec.decode,
        catalogTag: () => `${this.#instance}/${this.#catalogChanges}`,
      },
      journal: process.journal,
      consoleUrl: () => sharedConsoleUrl(core.config, facts().securityModes),
      clock,
    })
    this.service = monitorService(this.#monitor, access)
  }

  catalogChanged(): void {
    this.#catalogChanges++
  }

  /** Samples, and copies the journals of the other members, until `signal` aborts. */
  async run(signal: Signal): Promise<void> {
    const { broker, process, activity, clock } = this.#core
    const { log, traffic, machine } = broker
    const stopSampler = startSampler({
      traffic: () => traffic.totals,
      commitMs: log.metrics.quorumMs,
      fsyncMs: log.metrics.syncMs,
      isLeading: () => log.leading,
      lag: new TotalLag(machine, broker.scheduler),
      journal: process.journal,
      activity,
      clock,
    })
    await this.#monitor.run(signal).finally(stopSampler)
  }

  #members(): ReturnType<MonitorOptions['members']> {
    const { config, members, links } = this.#core
    const otherGroups = [...links.directory.groups.values()].filter(({ name }) => name !== config.group)
    const all = [{ name: config.group, members: members.members }, ...otherGroups].flatMap((group) =>
      group.members.map(({ id, client }) => ({ group: group.name, id, endpoint: client })),
    )
    const listed = all.find(({ group, id }) => group === config.group && id === config.id)
    const self = listed ?? { group: config.group, id: config.id, endpoint: config.listen.client }
    return { self, others: all.filter((member) => member !== self) }
  }
}
