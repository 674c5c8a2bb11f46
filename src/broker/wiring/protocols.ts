/** Builds the leader's side of deduplication, leases, MQTT, AMQP and the classic protocol. */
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

/** What the jobs that expire state ask before they act. */
interface ExpiryInputs {
  readonly timeWithLeader: () => number
  /** False while the group's disk reserve is exhausted. */
  readonly canWrite: () => boolean
}

/**
 * Every protocol gets the foundation. The calls below list all other parts that each one gets. Their order is the order in which
 * the jobs are added.
 */
export function wireProtocols(
  foundation: Foundation,
  { filters, limits, protocols }: Delivery,
  { admission, retentionBytes }: RetentionParts,
  { delays, fences, names, operations, queueReads, resets }: OperationParts,
): Protocols {
  const expiry: ExpiryInputs = {
    timeWithLeader: () => foundation.time.timeWithLeader(),
    canWrite: () => !foundation.groupSpace.isReserveExhausted,
  }
  const { repeats, deduplicator, leases } = wireLeased(foundation, expiry, { filters })
  addHolderJobs(foundation, expiry)
  const mqtt = wireMqtt(foundation, { admission, repeats })
  const amqp = wireAmqp(foundation, { admission, deduplicator, limits, names, repeats, retentionBytes })
  const classic = wireClassic(foundation, expiry, {
    admission,
    delays,
    fences,
    filters,
    leases,
    names,
    operations,
    protocols,
    queueReads,
    repeats,
    resets,
  })
  return { repeats, deduplicator, leases, ...mqtt, ...amqp, ...classic }
}

function wireLeased(
  { context, jobs, log }: Foundation,
  { timeWithLeader, canWrite }: ExpiryInputs,
  { filters }: Pick<Delivery, 'filters'>,
): Leased {
  const repeats = new DroppedRepeats(log)
  const deduplicator = new Deduplicator({ ...context, timeWithLeader, repeats })
  jobs.add('leader', windowExpiryJob({ ...context, timeWithLeader, canWrite }))
  const isRetained = (name: string): boolean => filters.retains(name)
  const leases = jobs.add('leader', new Leases({ ...context, timeWithLeader, canWrite, isRetained }))
  return { repeats, deduplicator, leases }
}

/** Adds the maintenance of MQTT and AMQP state, and the job that wakes both when it revokes the lease of an exited member. */
function addHolderJobs(
  { context, jobs, options }: Foundation,
  { timeWithLeader, canWrite }: ExpiryInputs,
): void {
  const mqttJob = jobs.add('leader', mqttMaintenanceJob({ ...context, timeWithLeader, canWrite }))
  const amqpJob = jobs.add('leader', amqpMaintenanceJob({ ...context, timeWithLeader }))
  const revoked = (): void => {
    mqttJob.poke()
    amqpJob.poke()
  }
  jobs.add(
    'leader',
    exitedHoldersJob({ ...context, exitedMembers: () => options.host.exitedMembers(), revoked }),
  )
}

interface MqttInputs {
  readonly admission: RetentionParts['admission']
  readonly repeats: DroppedRepeats
}

function wireMqtt(
  { brokerGroups, clientClock, context, options, settings, time }: Foundation,
  { admission, repeats }: MqttInputs,
): Pick<Protocols, 'mqtt' | 'mqttChanges'> {
  const journal = new ChangeJournal(context.view.appliedIndex, clientClock)
  const leader = new MqttLeader({
    ...context,
    directory: brokerGroups,
    admission,
    memory: options.memory,
    repeats,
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
      ...mqttReads({ ...context, settings, journal }),
    },
  }
}

interface AmqpInputs {
  readonly admission: RetentionParts['admission']
  readonly deduplicator: Deduplicator
  readonly limits: Delivery['limits']
  readonly names: OperationParts['names']
  readonly repeats: DroppedRepeats
  readonly retentionBytes: () => number
}

function wireAmqp(
  { brokerGroups, clientClock, context, matcher, options, settings, time, traffic }: Foundation,
  { admission, deduplicator, limits, names, repeats, retentionBytes }: AmqpInputs,
): Pick<Protocols, 'amqp' | 'amqpChanges' | 'amqpLeader'> {
  const journal = new ChangeJournal(context.view.appliedIndex, clientClock)
  const may: May = (client, action, topic) => options.host.mayUseTopic(client, action, topic)
  const leader = new AmqpLeader({
    ...context,
    matcher,
    traffic,
    limits,
    names,
    settings,
    directory: brokerGroups,
    deduplicator,
    repeats,
    admission,
    memory: options.memory,
    may,
    creationRefusal: (client, creation) => options.host.creationRefusal?.(client, creation),
    retentionBytes,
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
      ...amqpReads({ ...context, settings, matcher, may, traffic, journal }),
    },
  }
}

interface ClassicInputs {
  readonly admission: RetentionParts['admission']
  readonly delays: OperationParts['delays']
  readonly fences: OperationParts['fences']
  readonly filters: Delivery['filters']
  readonly leases: Leases
  readonly names: OperationParts['names']
  readonly operations: OperationParts['operations']
  readonly protocols: Delivery['protocols']
  readonly queueReads: OperationParts['queueReads']
  readonly repeats: DroppedRepeats
  readonly resets: OperationParts['resets']
}

function wireClassic(
  { context, groupSpace, jobs, options, settings }: Foundation,
  { timeWithLeader, canWrite }: ExpiryInputs,
  inputs: ClassicInputs,
): Pick<Protocols, 'classic' | 'writePermission'> {
  const writePermission = new WritePermission({ ...context, settings, timeWithLeader })
  jobs.add(
    'leader',
    new GroupReclaimer({ ...context, settings, canWrite, timeWithLeader, idleMs: options.groupIdleMs }),
  )
  const classic = new ClassicBroker({
    ...context,
    repeats: inputs.repeats,
    resets: inputs.resets,
    leases: inputs.leases,
    filters: inputs.filters,
    writePermission,
    timeWithLeader,
    fences: inputs.fences,
    names: inputs.names,
    protocols: inputs.protocols,
    operations: inputs.operations,
    reads: inputs.queueReads,
    delays: inputs.delays,
    admission: inputs.admission,
    space: groupSpace,
  })
  return { writePermission, classic: jobs.add('leader', classic) }
}
