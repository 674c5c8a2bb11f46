/** MQTT devices on real sockets. Their history has a file of its own; the run's history gets their publishes. */
import { writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { sleep } from '../../harness/wait.ts'
import { Prng } from '../../src/base/prng.ts'
import { addressOf } from '../../src/config/address-of.ts'
import { judgeMqtt } from '../checkers/mqtt-verdict.ts'
import type { MqttEvent } from '../checkers/mqtt-history.ts'
import type { Network, Wire } from '../clients/mqtt-device.ts'
import type { History } from '../history.ts'
import { Fleet } from './mqtt-fleet.ts'
import { PipelinedSends } from './pipelined-sends.ts'
import type { RunningWorkload, StreamSetting, Workload } from './workload.ts'

/** Each publish reaches up to seven subscribers. */
const SHARE = 0.5
const STAY_MS = 2_000
const LAG_MS_MAX = 8_000
const START_MS_MAX = 60_000

export const MQTT: Workload = {
  name: 'mqtt',
  about: 'MQTT devices with sessions, shares, wills and retained messages move between members',
  async start({ streams, history, rate }): Promise<RunningWorkload> {
    if (streams === undefined) throw new Error('the members do not serve MQTT')
    const network = new SocketNetwork(streams)
    const fleet = new Fleet({
      network,
      prng: new Prng(streams.seed),
      rate: rate * SHARE,
      stayMs: STAY_MS,
      lagMsMax: LAG_MS_MAX,
      keyOf: (serial) => `m${serial}`,
      onEvent: sendRecorder(history),
    })
    const isStarted = await Promise.race([fleet.start().then(() => true), sleep(START_MS_MAX)])
    if (isStarted !== true) throw new Error(`the MQTT devices could not subscribe within ${START_MS_MAX} ms`)
    return {
      stopSending: () => fleet.stopSending(),
      drain: () => fleet.drain(() => 0),
      async end() {
        await fleet.end()
        network.close()
        const lines = fleet.events.map((event) => `${JSON.stringify(event)}\n`)
        writeFileSync(join(streams.folder, 'mqtt-devices.ndjson'), lines.join(''))
      },
      judge: (events, wasBusy) => [judgeMqtt(fleet.events, events, { isDrained: fleet.isDrained, wasBusy })],
    }
  },
}

/** Records each publish of QoS 1 or 2 as a send. */
function sendRecorder(history: History): (event: MqttEvent) => void {
  const sends = new PipelinedSends(history)
  return (event) => {
    if (event.type === 'publish' && event.qos > 0) sends.begin(event.key)
    if (event.type === 'acknowledged' || event.type === 'refused')
      sends.end(event.key, event.type === 'acknowledged')
  }
}

export class SocketNetwork implements Network {
  readonly #setting: StreamSetting
  readonly #sockets = new Set<Socket>()

  constructor(setting: StreamSetting) {
    this.#setting = setting
  }

  now(): number {
    return performance.now()
  }

  sleep(ms: number): Promise<void> {
    return sleep(ms)
  }

  dial(place: number, received: (bytes: Buffer) => void, closed: () => void): Wire {
    const members = this.#setting.members()
    const { id = 0, mqttEndpoint = '' } = members[place % members.length] ?? {}
    const socket = connect({ ...addressOf(mqttEndpoint), noDelay: true })
    this.#sockets.add(socket)
    socket.on('data', received)
    // `close` follows every error.
    socket.on('error', () => undefined)
    socket.on('close', () => {
      this.#sockets.delete(socket)
      closed()
    })
    return { member: id, write: (bytes) => socket.write(bytes), destroy: () => socket.destroy() }
  }

  /** Also closes the sockets that devices have left silently. */
  close(): void {
    for (const socket of this.#sockets) socket.destroy()
  }
}
