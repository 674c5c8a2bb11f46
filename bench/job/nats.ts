/** NATS JetStream with a new stream for each turn, and a durable pull consumer of three replicas for each group. */
import { createStream, leaderPort, request, startNatsServers } from '../compare/nats.ts'
import { type Contender, Driver } from './driver.ts'
import { groupName, LAG_MAX } from './turn.ts'

const CHANGE_MS_MAX = 30_000

export async function natsContender(program: string, folder: string): Promise<Contender> {
  const servers = await startNatsServers(program, folder, false)
  const driver = Driver.ofNode(servers.name, 'nats-driver')
  let turns = 0
  return {
    name: servers.name,
    async run(job) {
      const topic = `job${turns++}`
      await createStream(servers, topic)
      const port = await leaderPort(servers, `STREAM.INFO.${topic}`)
      const consumers = Array.from({ length: job.groups }, async (_, group) => {
        const name = groupName(topic, group)
        const config = { durable_name: name, ack_policy: 'explicit', max_ack_pending: LAG_MAX }
        const body = JSON.stringify({ stream_name: topic, config })
        await request(port, `CONSUMER.CREATE.${topic}.${name}`, body, CHANGE_MS_MAX)
        return String(await leaderPort(servers, `CONSUMER.INFO.${topic}.${name}`))
      })
      const route = { topic, sendTo: String(port), receiveFrom: await Promise.all(consumers) }
      const round = await driver.run(job, route, servers.pids)
      await request(port, `STREAM.DELETE.${topic}`, '', CHANGE_MS_MAX)
      return round
    },
    close: async () => void (await Promise.all([driver.close(), servers.close()])),
  }
}
