/** The time from `kill -9` of a member until its MQTT wills are published and its JMS client ids and messages are free. */
import { once } from 'node:events'
import { connectAsync } from 'mqtt'
import rhea, { type Connection } from 'rhea'
import { JoinedGroups } from '../harness/joined-groups.ts'
import type { Member } from '../harness/member.ts'
import { eventually, sleep } from '../harness/wait.ts'
import { withOptions } from './options.ts'
import { median, printTable, short } from './report.ts'

const RETRY_MS = 50

await withOptions({ seconds: 1, rounds: 3 }, async ({ rounds }) => {
  const config = { topics: { autoCreate: true } }
  const cluster = await JoinedGroups.start({ group: () => ({ config, count: 3, mqtt: true, amqp: true }) })
  const rows: string[][] = []
  for (const index of [0, 1]) {
    const group = cluster.group(index)
    for (const role of ['leader', 'follower']) {
      const runs: [number, number][] = []
      for (let round = 0; round < rounds; round++) {
        const leader = await group.healthy()
        const [survivor, follower] = group.members.filter((member) => member !== leader) as [Member, Member]
        runs.push(await killOnce(role === 'leader' ? leader : follower, survivor, `${role}${index}${round}`))
      }
      const figures = [runs.map(([will]) => will), runs.map(([, jms]) => jms)].flatMap((ms) => [
        median(ms),
        Math.max(...ms),
      ])
      rows.push([`${role} of ${index === 0 ? 'the home' : 'another'} group`, ...figures.map(short)])
    }
    await group.healthy()
  }
  await cluster.close()
  printTable(['killed', 'will p50 ms', 'max', 'redelivery p50 ms', 'max'], rows)
})

async function killOnce(victim: Member, survivor: Member, name: string): Promise<[number, number]> {
  const watcher = await connectAsync(`mqtt://${survivor.mqttEndpoint}`)
  await watcher.subscribeAsync(`state/${name}`, { qos: 1 })
  const will = { topic: `state/${name}`, payload: 'offline' }
  const device = await connectAsync(`mqtt://${victim.mqttEndpoint}`, { will, reconnectPeriod: 0 })
  const holding = await openAs(name, victim)
  holding.open_sender(name).send({ body: 'held' })
  await once(holding.open_receiver({ source: name, autoaccept: false }), 'message')
  device.on('error', () => undefined)
  const killedAt = performance.now()
  const elapsed = (): number => performance.now() - killedAt
  const published = new Promise((resolve) => watcher.once('message', resolve)).then(elapsed)
  await victim.signal('SIGKILL')
  const resumed = await openAs(name, survivor)
  await once(resumed.open_receiver(name), 'message')
  const redeliveryMs = elapsed()
  const willMs = await published
  resumed.close()
  await Promise.all([watcher.endAsync(), device.endAsync(true)])
  victim.start()
  // A member answers `status` shortly before its MQTT and AMQP ports are open.
  await eventually(async () =>
    (await connectAsync(`mqtt://${victim.mqttEndpoint}`, { reconnectPeriod: 0 })).endAsync(),
  )
  return [willMs, redeliveryMs]
}

/** Retries while the client id is in use, as a JMS client with a failover URL does. */
async function openAs(id: string, member: Member): Promise<Connection> {
  const [host = '', port] = member.amqpEndpoint.split(':')
  const options = {
    host,
    port: Number(port),
    reconnect: false,
    desired_capabilities: ['sole-connection-for-container'],
  }
  for (;;) {
    const connection = rhea.create_container({ id }).connect(options)
    for (const event of ['connection_error', 'disconnected']) connection.on(event, () => undefined)
    await once(connection, 'connection_open')
    if (connection.properties?.['amqp:connection-establishment-failed'] !== true) return connection
    await sleep(RETRY_MS)
  }
}
