/**
 * The leader's job for MQTT. It expires leases, wills, sessions and retained messages, and trims filter queues to the messages
 * that their subscriptions still need.
 */
import { queueOffset } from '../../base/brand.ts'
import type { BrokerContext } from '../context.ts'
import { proposeUntilFinished } from '../bulk-driver.ts'
import { LeaderJob } from '../leader-job.ts'
import { endLostHolders } from '../lease/lost-holders.ts'
import type { Trim } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import { relayCursor } from '../machine/mqtt/addressed-sends.ts'
import { neededFrom } from '../machine/mqtt/backlog.ts'
import type { Session } from '../machine/mqtt/mqtt-rows.ts'
import type { Step } from '../machine/mqtt/operations.ts'
import { dueOf } from '../machine/mqtt/sessions.ts'
import type { ReplicatedLog } from '../replicated-log.ts'
import { QUEUES_PER_COMMAND } from '../retention/floor/queue-trimmer.ts'

const ROUND_EVERY_MS = 500
/** Retained messages and filter queues are visited once in each period of this length. */
const SWEEP_EVERY_MS = 10_000
const STEPS_PER_COMMAND = 128
/** Ending a subscription deletes up to four rows. A command ends sessions until it has this many subscriptions. */
const SUBSCRIPTIONS_PER_COMMAND = 1_024
/** The commands of one round that delete the remaining subscriptions of an ended session. Wills wait meanwhile. */
const ENDING_STEPS_MAX = 16
/** Trimming fewer pointers than a page would free nothing. */
const TRIMMED_MIN = 128
/**
 * The longest time without a log entry while sessions exist. A new leader counts the time since the last entry as an outage, so
 * a failover delays a session's expiry by at most this much.
 */
const UNSTAMPED_MS_MAX = 60_000

export interface MqttMaintenanceOptions
  extends Pick<BrokerContext, 'view' | 'log' | 'clock' | 'now' | 'logger'> {
  readonly timeWithLeader: () => number
  /** False while the disks are too full for anything but freeing space. */
  readonly canWrite: () => boolean
}

export function mqttMaintenanceJob(options: MqttMaintenanceOptions): LeaderJob {
  const { view, log, timeWithLeader, canWrite, clock, logger } = options
  const { mqtt } = view
  // The offset keeps the start of a period away from the slow round, whose timer can fire a little early.
  const period = (): number => Math.floor((clock.mono() + ROUND_EVERY_MS / 2) / SWEEP_EVERY_MS)
  let sweptPeriod = period()
  const round = async (): Promise<void> => {
    if (!log.leading) return
    await endLostConnections(options)
    const now = timeWithLeader()
    const due: Session[] = []
    for (const session of mqtt.sessions.values()) if (dueOf(session) <= now) due.push(session)
    for (const sessions of byCommand(due)) {
      const steps = sessions.map(({ id }): Step => ({ type: 'expireSession', session: id }))
      await proposeSteps(log, steps)
    }
    for (const session of due) {
      for (let steps = 0; steps < ENDING_STEPS_MAX && session.isEnded && !session.gone; steps++)
        await proposeSteps(log, [{ type: 'expireSession', session: session.id }])
    }
    if (period() === sweptPeriod) return
    sweptPeriod = period()
    const expired: Step[] = []
    const time = options.now()
    for (const { id, fields } of mqtt.held.values()) {
      const { isWill, publishedAt, expiryMs } = fields
      if (!isWill && expiryMs !== undefined && publishedAt + expiryMs < time)
        expired.push({ type: 'deleteRetained', message: id })
    }
    await proposeSteps(log, expired)
    await trimFilters(options, TRIMMED_MIN)
    if (mqtt.sessions.size > 0 && timeWithLeader() - view.timeWithLeader > UNSTAMPED_MS_MAX && canWrite())
      await log.propose(encodeCommand({ type: 'advance' }))
  }
  return new LeaderJob({
    name: 'mqtt',
    phrase: 'MQTT sessions could not be maintained',
    everyMs: ROUND_EVERY_MS,
    isDue: () => mqtt.holders.size > 0 || mqtt.sessions.size > 0,
    hasHousekeeping: () => mqtt.held.size > 0 || mqtt.filters.size > 0,
    round,
    clock,
    logger,
  })
}

export async function proposeSteps(
  log: Pick<ReplicatedLog, 'propose'>,
  steps: readonly Step[],
): Promise<void> {
  for (let at = 0; at < steps.length; at += STEPS_PER_COMMAND)
    await log.propose(encodeCommand({ type: 'mqttMaintain', steps: steps.slice(at, at + STEPS_PER_COMMAND) }))
}

/** Trims the filter queues that have at least `finishedMin` messages that nobody needs. */
export async function trimFilters(
  { view, log }: Pick<MqttMaintenanceOptions, 'view' | 'log'>,
  finishedMin: number,
): Promise<void> {
  const queues: Trim['queues'][number][] = []
  for (const filter of view.mqtt.filters.values()) {
    const { queue, minOffset, nextOffset } = filter.queue
    if (nextOffset - minOffset < finishedMin) continue
    const needed = neededFrom(filter)
    if (needed - minOffset >= finishedMin) queues.push({ queue, minOffset: queueOffset(needed) })
  }
  for (let at = 0; at < queues.length; at += QUEUES_PER_COMMAND)
    await proposeUntilFinished(log, { type: 'trim', queues: queues.slice(at, at + QUEUES_PER_COMMAND) })
}

/** Trims the relayed messages of the relay queue, so that a compaction does not copy them. */
export async function trimRelayed({
  view,
  log,
}: Pick<MqttMaintenanceOptions, 'view' | 'log'>): Promise<void> {
  const { relayQueue } = view.mqtt
  const minOffset = queueOffset(relayCursor(view.mqtt))
  if (relayQueue === undefined || minOffset === relayQueue.minOffset) return
  await proposeUntilFinished(log, { type: 'trim', queues: [{ queue: relayQueue.queue, minOffset }] })
}

/** Divides sessions into the parts that one command can end. */
function* byCommand(sessions: Iterable<Session>): Generator<Session[]> {
  let part: Session[] = []
  let subscriptions = 0
  for (const session of sessions) {
    subscriptions += session.subscriptions.size
    if (part.push(session) < STEPS_PER_COMMAND && subscriptions < SUBSCRIPTIONS_PER_COMMAND) continue
    yield part
    part = []
    subscriptions = 0
  }
  if (part.length > 0) yield part
}

function endLostConnections({ view, log, timeWithLeader, logger }: MqttMaintenanceOptions): Promise<void> {
  return endLostHolders({
    protocol: 'MQTT',
    holders: view.mqtt.holders.values(),
    connectionCount: ({ sessions }) => sessions.size,
    endSome: ({ id, sessions }) => {
      const [ending = []] = byCommand(sessions)
      const connections = ending.map((session) => session.fields.connection)
      return proposeSteps(log, [{ type: 'endHolder', holder: id, connections }])
    },
    timeWithLeader,
    logger,
  })
}
