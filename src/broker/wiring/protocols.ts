/** Builds the leader's side of deduplication, leases, MQTT, AMQP and the classic protocol. */
import type { Millis } from '../../base/brand.ts'
import { AmqpLeader } from '../amqp/amqp-leader.ts'
import { amqpMaintenanceJob } from '../amqp/amqp-maintenance.ts'
import { amqpReads } from '../amqp/amqp-reads.ts'
import type { AmqpStore } from '../amqp/amqp-store.ts'
import type { May } from '../amqp/destinations.ts'
import { GroupReclaimer } from '../catalog/group-reclaimer.ts'
import { ClassicBroker } from '../classic/classic-broker.ts'
import { Deduplicator } from '../dedupe/deduplicator.ts'
import { DroppedRepeats } from '../dedupe/dropped-repeats.ts'
import { windowExpiryJob } from '../dedupe/window-expiry.ts'
import { WritePermission } from '../groups/write-permission.ts'
import { ChangeJournal } from '../lease/change-journal.ts'
import { exitedHoldersJob } from '../lease/exited-holders.ts'
import { Leases } from '../lease/leases.ts'
import { MqttLeader } from '../mqtt/mqtt-leader.ts'
import { mqttMaintenanceJob } from '../mqtt/mqtt-maintenance.ts'
import { mqttReads } from '../mqtt/mqtt-reads.ts'
import type { MqttStore } from '../mqtt/mqtt-store.ts'
import type { Delivery } from './delivery.ts'
import type { Foundation } from './foundation.ts'
import type { OperationParts } from './operations.ts'
import type { RetentionParts } from './retention.ts'

export interface Protocols extends Leased {
  readonly mqtt: MqttStore
  readonly mqttChanges: ChangeJournal
  readonly amqp: AmqpStore
  readonly amqpChanges: ChangeJournal
  readonly amqpLeader: AmqpLeader
  readonly writePermission: WritePermission
  readonly classic: ClassicBroker
}

/** The parts whose state expires by the time that the group has had a leader. */
interface Leased {
  readonly repeats: DroppedRepeats
  readonly deduplicator: Deduplicator
  readonly leases: Leases
}

interface Earlier extends Foundation, Delivery, RetentionParts, OperationParts {}

interface Shared extends Earlier, Leased {
  readonly timeWithLeader: () => number
  readonly canWrite: () => boolean
}

export function wireProtocols(earlier: Earlier): Protocols {
  const { options, context, jobs, time, grace, groupSpace } = earlier
  const timeWithLeader = (): number => time.timeWithLeader()
  const canWrite = (): boolean => !groupSpace.isReserveExhausted
  const repeats = new DroppedRepeats(earlier.log)
  const deduplicator = new Deduplicator({ ...context, timeWithLeader, repeats })
  jobs.add('leader', windowExpiryJob({ ...context, timeWithLeader, canWrite }))
  const leases = jobs.add('leader', new Leases({ ...context, timeWithLeader, canWrite }))

  const expiryTime = (): Millis => grace.expiryTime()
  const mqttJob = jobs.add('leader', mqttMaintenanceJob({ ...context, timeWithLeader, expiryTime, canWrite }))
  const amqpJob = jobs.add('leader', amqpMaintenanceJob({ ...context, timeWithLeader }))
  const revoked = (): void => {
    mqttJob.poke()
    amqpJob.poke()
  }
  jobs.add(
    'leader',
    exitedHoldersJob({ ...context, exitedMembers: () => options.host.exitedMembers(), revoked }),
  )

  const parts = { ...earlier, repeats, deduplicator, leases, timeWithLeader, canWrite }
  return { repeats, deduplicator, leases, ...wireMqtt(parts), ...wireAmqp(parts), ...wireClassic(parts) }
}

function wireMqtt(parts: Shared): Pick<Protocols, 'mqtt' | 'mqttChanges'> {
  const { context, admission, time } = parts
  const journal = new ChangeJournal(context.view.appliedIndex, parts.clientClock)
  const leader = new MqttLeader({
    ...context,
    directory: parts.brokerGroups,
    admission,
    memory: parts.options.memory,
    repeats: parts.repeats,
    storeTime: () => time.storeTime(),
  })
  return {
    mqttChanges: journal,
    mqtt: {
      submit: (batch) => {
        const answer = leader.submit(batch)
        return batch.operations.some(({ type }) => type === 'publish')
          ? admission.pace('mqttPublish', answer)
          : answer
      },
      ...mqttReads({ ...context, settings: parts.settings, journal }),
    },
  }
}

function wireAmqp(parts: Shared): Pick<Protocols, 'amqp' | 'amqpChanges' | 'amqpLeader'> {
  const { options, context, matcher, traffic, admission, time } = parts
  const journal = new ChangeJournal(context.view.appliedIndex, parts.clientClock)
  const may: May = (client, action, topic) => options.host.mayUseTopic(client, action, topic)
  const leader = new AmqpLeader({
    ...context,
    matcher,
    traffic,
    limits: parts.limits,
    names: parts.names,
    settings: parts.settings,
    directory: parts.brokerGroups,
    deduplicator: parts.deduplicator,
    repeats: parts.repeats,
    admission,
    memory: options.memory,
    may,
    creationRefusal: (client, creation) => options.host.creationRefusal?.(client, creation),
    retentionBytes: parts.retentionBytes,
    storeTime: () => time.storeTime(),
  })
  return {
    amqpLeader: leader,
    amqpChanges: journal,
    amqp: {
      submit: (batch, signal) => {
        const answer = leader.submit(batch, signal)
        const hasMessages = batch.operations.some(
          (one) => one.type === 'send' || (one.type === 'commit' && one.messages.length > 0),
        )
        return hasMessages ? admission.pace('amqpSend', answer) : answer
      },
      ...amqpReads({ ...context, settings: parts.settings, matcher, may, traffic, journal }),
    },
  }
}

function wireClassic(parts: Shared): Pick<Protocols, 'classic' | 'writePermission'> {
  const { options, context, jobs, settings, timeWithLeader, canWrite } = parts
  const writePermission = new WritePermission({ ...context, settings, timeWithLeader })
  jobs.add(
    'leader',
    new GroupReclaimer({ ...context, settings, canWrite, timeWithLeader, idleMs: options.groupIdleMs }),
  )
  const classic = new ClassicBroker({
    ...context,
    repeats: parts.repeats,
    resets: parts.resets,
    leases: parts.leases,
    filters: parts.filters,
    writePermission,
    timeWithLeader,
    fences: parts.fences,
    names: parts.names,
    protocols: parts.protocols,
    operations: parts.operations,
    reads: parts.queueReads,
    delays: parts.delays,
    admission: parts.admission,
    space: parts.groupSpace,
  })
  return { writePermission, classic: jobs.add('leader', classic) }
}
