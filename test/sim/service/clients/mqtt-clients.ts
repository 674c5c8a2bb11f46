/** The MQTT devices of a seed with the condition `mqtt`, and the check of their history. */
import { checkMqtt, type Violation, VIOLATIONS } from '../../../../jepsen-like/checkers/mqtt.ts'
import { Fleet } from '../../../../jepsen-like/workloads/mqtt-fleet.ts'
import { assert } from '../../../../src/base/assert.ts'
import { Prng } from '../../../../src/base/prng.ts'
import type { Cluster } from '../member/cluster.ts'
import type { HolderNetwork } from '../member/holder-network.ts'
import { messageKey } from './messages.ts'
import { MqttExplorer } from './mqtt-explorer.ts'

/** Above the serial numbers of the producers' messages. */
const FIRST_SERIAL = 500_000
/** These faults must end no connection and fire no will, except on a member whose process ends. */
const HARMLESS =
  /^(clock step|topic deleted|leadership transfer|crash of one member|corrupt tables of running)/

export class MqttClients {
  readonly network: HolderNetwork
  readonly #cluster: Cluster
  readonly #fleet: Fleet
  readonly #explorer: MqttExplorer

  constructor(cluster: Cluster) {
    const prng = new Prng(cluster.settings.seed + 5)
    this.#cluster = cluster
    this.network = cluster.holders.mqtt
    this.#explorer = new MqttExplorer(cluster, this.network, prng.split())
    this.#fleet = new Fleet({
      network: this.network,
      prng: prng.split(),
      rate: 3,
      stayMs: 10_000,
      lagMsMax: 150_000,
      keyOf: (serial) => messageKey(FIRST_SERIAL + serial),
      onEvent: (event) => {
        cluster.note(JSON.stringify(event))
        if (event.type === 'received') cluster.sightings.pushed('mqtt', event.client, [event.key])
      },
    })
  }

  start(): void {
    this.#cluster.spawn(this.#fleet.start())
    this.#cluster.spawn(this.#explorer.start())
  }

  stopSending(): Promise<void> {
    this.#explorer.isExploring = false
    return this.#fleet.stopSending()
  }

  /** Drains the subscribers and checks every promise. */
  async check(): Promise<void> {
    const countedLost = this.#countedLost.bind(this)
    await this.#fleet.drain(countedLost)
    const faults = this.#cluster.faultPeriods.filter(({ fault }) => !HARMLESS.test(fault))
    const disturbances = [...faults, ...this.network.disturbances]
    const { violations, counts } = checkMqtt(this.#fleet.events, { disturbances, countedLost })
    for (const [kind, cases] of Object.entries(violations)) {
      const facts = { count: cases.length, cases: cases.slice(0, 3) }
      assert(cases.length === 0, `there are no ${VIOLATIONS[kind as Violation]}`, facts)
    }
    assert(counts.acknowledged > 0 && this.#fleet.isDrained, 'the MQTT check is conclusive', counts)
    for (const [name, count] of Object.entries(counts))
      if (count > 0) this.#cluster.tally.add(`reached: MQTT ${name}`, count)
    await this.#fleet.end()
  }

  /** Only the total includes what shares have lost. */
  #countedLost(recipient: string): number {
    const mqtt = this.#cluster.leaders[0]?.service?.broker.machine.mqtt
    if (mqtt === undefined) return 0
    if (!recipient.startsWith('$share/')) return mqtt.byClientId.get(recipient)?.fields.lost ?? 0
    return [...mqtt.sessions.values()].reduce(
      (rest, { fields }) => rest - fields.lost,
      mqtt.counters.fields.lost,
    )
  }
}
