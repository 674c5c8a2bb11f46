/** MQTT on three members: QoS 1 fan-in and fan-out, optionally in turns with NATS. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Group } from '../../harness/group.ts'
import { eventually } from '../../harness/wait.ts'
import { startNatsServers } from '../compare/nats.ts'
import { cpuMicros } from '../meters/cpu.ts'
import { writeFigures } from '../support/figures.ts'
import { MqttConnection } from './connection.ts'
import { Traffic, type TrafficShape } from './traffic.ts'
import { positive } from '../support/options.ts'
import { median, printTable, short, sum } from '../support/report.ts'
import { interleave, ratiosOf, spreadOf } from '../support/rounds.ts'

/** The backlog stays below the 1,024 unacknowledged messages that NATS allows a subscriber. */
const FAN_IN: TrafficShape = { publishers: 16, window: 16, subscribers: 1, backlogMax: 900 }
const SHAPES = [
  { key: 'one', name: 'fan-in, 16 to 1', shape: FAN_IN },
  { key: 'twenty', name: 'fan-out, 16 to 20', shape: { ...FAN_IN, subscribers: 20 } },
]

interface Broker {
  readonly name: string
  readonly addresses: readonly string[]
  readonly pids: readonly number[]
}

const { values } = parseArgs({
  options: {
    nats: { type: 'string' },
    seconds: { type: 'string', default: '5' },
    rounds: { type: 'string', default: '3' },
    folder: { type: 'string' },
    out: { type: 'string', default: '' },
  },
})
const seconds = positive('seconds', values.seconds)
const rounds = positive('rounds', values.rounds)

const folder = mkdtempSync(join(values.folder ?? tmpdir(), 'dledger-bench-'))
const group = await Group.start({ mqtt: true, folder: join(folder, 'dledger') })
await rates()
await group.close()
if (values.folder === undefined) rmSync(folder, { recursive: true, force: true })

async function rates(): Promise<void> {
  const addresses = group.members.map(({ mqttEndpoint }) => mqttEndpoint)
  const brokers: Broker[] = [{ name: 'dledger', addresses, pids: group.pids }]
  const nats =
    values.nats === undefined ? undefined : await startNatsServers(values.nats, join(folder, 'nats'), true)
  if (nats !== undefined) {
    // The first connection to each server creates or finds the streams.
    for (const address of nats.mqttAddresses)
      (await eventually(() => MqttConnection.open(address, 'first', false))).close()
    brokers.push({ name: nats.name, addresses: nats.mqttAddresses, pids: nats.pids })
  }
  const table: string[][] = []
  for (const { key, name, shape } of SHAPES) {
    const runs = await interleave(brokers, rounds, (broker) => measureRate(broker, shape))
    for (const figure of Object.keys(runs[0]?.[0] ?? {})) {
      const [ours = [], theirs] = runs.map((own) => own.map((run) => run[figure] ?? 0))
      const peer = theirs === undefined ? [] : [short(median(theirs)), spreadOf(ratiosOf(ours, theirs))]
      table.push([`${name}: ${figure}`, short(median(ours)), ...peer])
    }
    const [own = 0, peer] = runs.map((turns) => median(turns.map((run) => run['deliveries/s'] ?? Number.NaN)))
    writeFigures(values.out, 'mqtt', { [key]: own, ...(peer === undefined ? {} : { [`${key}Nats`]: peer }) })
  }
  await nats?.close()
  printTable(['QoS 1, 1 KiB', ...brokers.map(({ name }) => name), ...(nats ? ['ratio'] : [])], table)
}

async function measureRate(
  { name, addresses, pids }: Broker,
  shape: TrafficShape,
): Promise<Record<string, number>> {
  const traffic = new Traffic(addresses, shape)
  await traffic.connect()
  const [servers, driver] = [sum(pids.map(cpuMicros)), process.cpuUsage()]
  const run = await traffic.run(seconds)
  const { user, system } = process.cpuUsage(driver)
  const figures = {
    'deliveries/s': run.delivered / run.seconds,
    'median PUBACK, ms': run.pubackMedianMs,
    'server CPU per delivery, µs': (sum(pids.map(cpuMicros)) - servers) / run.delivered,
    'driver CPU per delivery, µs': (user + system) / run.delivered,
  }
  console.log(`  ${name}: ${short(figures['deliveries/s'])} deliveries/s`)
  await traffic.close()
  return figures
}
