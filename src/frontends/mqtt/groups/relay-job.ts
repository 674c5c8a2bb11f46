/**
 * The leader's job for MQTT between broker groups. It relays the group's relay queue to the home group, one batch at a
 * time, and starts an election if its group has MQTT or AMQP state but is not the home group, as after a join or a rejoin.
 */
import { queueOffset } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { JobHealth } from '../../../base/health/job-health.ts'
import { hasHomeState, isHomeGroup } from '../../../broker/api/holders.ts'
import { LeaderJob } from '../../../broker/api/lifecycle.ts'
import { proposeSteps, relayBacklog, type RelayBatch } from '../../../broker/api/mqtt.ts'
import type { QueueView } from '../../../broker/api/state.ts'
import { RELAY } from './relay-call.ts'
import type { GroupLocator, GroupLocatorOptions } from '../../../core/holder/group-locator.ts'

const ROUND_EVERY_MS = 500
const BATCH_MESSAGES_MAX = 1_024
/** A batch exceeds this size only if it consists of a single message. */
const BATCH_BYTES_MAX = 1024 * 1024

export class RelayJob {
  readonly #options: GroupLocatorOptions
  readonly #locator: GroupLocator
  readonly #job: LeaderJob
  /** The last round has not succeeded, so only the timer starts the next. */
  #isFailing = false

  constructor(options: GroupLocatorOptions, locator: GroupLocator) {
    this.#options = options
    this.#locator = locator
    this.#job = new LeaderJob({
      name: 'mqtt_relay',
      phrase: 'the home group could not be reached',
      everyMs: ROUND_EVERY_MS,
      round: () => this.#round(),
      clock: options.clock,
      logger: options.logger,
    })
  }

  get health(): JobHealth {
    return this.#job.health
  }

  start(): void {
    this.#job.start()
  }

  stop(): void {
    this.#job.stop()
  }

  /** Entries were applied. */
  applied(): void {
    const { machine, log } = this.#options.broker
    if (relayBacklog(machine.mqtt) > 0 && log.leading && !this.#isFailing) this.#job.poke()
  }

  async #round(): Promise<void> {
    const { broker, links } = this.#options
    const { machine, log } = broker
    const { mqtt } = machine
    this.#isFailing = true
    while (log.leading && mqtt.relayQueue !== undefined && relayBacklog(mqtt) > 0)
      await this.#relaySome(mqtt.relayQueue)
    if (log.leading && hasHomeState(machine) && !isHomeGroup(machine)) {
      const group = await this.#locator.find()
      const message = `${group} is the home group, so no client can use the MQTT or AMQP state of ${links.ownGroup}: delete it`
      if (group !== links.ownGroup) throw new BrokerError('ILLEGAL_OPERATION', message)
    }
    this.#isFailing = false
  }

  async #relaySome(queue: QueueView): Promise<void> {
    const { broker, links } = this.#options
    const end = await this.#locator.atKnown(async (group) => {
      const source = group === links.ownGroup ? undefined : broker.machine.brokerGroups.own
      const batch = { source, ...(await this.#read(queue)) }
      await links.calls.toLeader(RELAY, batch, { group })
      return batch.end
    })
    if (queue.minOffset < end) await proposeSteps(broker.log, [{ type: 'relayed', end }])
  }

  async #read({ queue, minOffset: start, nextOffset }: QueueView): Promise<Omit<RelayBatch, 'source'>> {
    const { reader } = this.#options.broker
    const messages: RelayBatch['messages'][number][] = []
    let bytes = 0
    let end: number = start
    for (; end < Math.min(nextOffset, start + BATCH_MESSAGES_MAX); end++) {
      const stored = await reader.read(queue, queueOffset(end))
      bytes += stored?.length ?? 0
      if (messages.length > 0 && bytes > BATCH_BYTES_MAX) break
      if (stored !== undefined) messages.push({ offset: end, stored })
    }
    return { start, end, messages }
  }
}
