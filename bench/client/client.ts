/** The TypeScript client on three members, beside nats.js on three NATS servers that sync every write. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { Group } from '../../harness/group.ts'
import { benchProgram } from '../support/children.ts'
import { GROUP, TOPIC } from './libraries.ts'
import type { Turn } from './program.ts'
import { createStream, leaderPort, request, startNatsServers } from '../compare/nats.ts'
import { type Figures, writeFigures } from '../support/figures.ts'
import { selectRows, withOptions } from '../support/options.ts'
import { median, printTable, short } from '../support/report.ts'
import { interleave, ratiosOf, spreadOf } from '../support/rounds.ts'

const ROWS = [{ name: 'sends' }, { name: 'handled' }, { name: 'burst' }]
const FIELDS = ['perSecond', 'cpuMicros', 'megabytes'] as const
const REQUEST_MS_MAX = 30_000

interface Subject {
  readonly library: string
  /** Creates a topic, and returns the address of its leader. */
  create(topic: string, isHandled: boolean): Promise<string>
  remove(topic: string): Promise<unknown>
}

await withOptions({ seconds: 3, rounds: 3, warm: 3 }, async (options) => {
  const group = await Group.start({ count: 3, folder: join(options.folder, 'dledger') })
  const servers = await startNatsServers(options.nats || 'nats-server', join(options.folder, 'nats'), false)
  const [port = 0] = servers.ports
  const dledger: Subject = {
    library: 'dledger',
    async create(topic) {
      const leader = await group.healthy()
      await leader.admin.createTopic(topic)
      return leader.endpoint
    },
    remove: (topic) => group.member(1).admin.call('DeleteTopic', { name: topic }),
  }
  const nats: Subject = {
    library: 'nats',
    async create(topic, isHandled) {
      await createStream(servers, topic)
      const address = `127.0.0.1:${await leaderPort(servers, `STREAM.INFO.${topic}`)}`
      if (!isHandled) return address
      const config = { durable_name: GROUP, ack_policy: 'explicit', num_replicas: 3 }
      const consumer = JSON.stringify({ stream_name: topic, config })
      await request(port, `CONSUMER.CREATE.${topic}.${GROUP}`, consumer, REQUEST_MS_MAX)
      await leaderPort(servers, `CONSUMER.INFO.${topic}.${GROUP}`)
      return address
    },
    remove: (topic) => request(port, `STREAM.DELETE.${topic}`, '', REQUEST_MS_MAX),
  }
  let turns = 0
  const measure = async (subject: Subject, row: string): Promise<Turn> => {
    const topic = `${TOPIC}${turns++}`
    const address = await subject.create(topic, row === 'handled')
    const args = [subject.library, address, topic, row, options.warm, options.seconds].map(String)
    const { stdout } = await promisify(execFile)(process.execPath, [benchProgram('client/program'), ...args])
    await subject.remove(topic)
    return JSON.parse(stdout) as Turn
  }

  for (const { name: row } of selectRows(ROWS, options.rows)) {
    // A burst shows the memory of the client's queue.
    const subjects = row === 'burst' ? [dledger] : [dledger, nats]
    const runs = await interleave(subjects, options.rounds, (subject) => measure(subject, row))
    const figures: Figures = { peer: servers.name }
    const table = FIELDS.map((field) => {
      const [own = [], peer] = runs.map((rounds) => rounds.map((turn) => turn[field]))
      figures[`${row}.${field}`] = median(own)
      if (peer === undefined) return [field, short(median(own)), '', '']
      figures[`${row}.${field}OfPeer`] = median(peer)
      figures[`${row}.${field}Ratio`] = median(ratiosOf(own, peer))
      return [field, short(median(own)), short(median(peer)), spreadOf(ratiosOf(own, peer))]
    })
    printTable([row, 'dledger', 'nats.js', 'ratio'], table)
    writeFigures(options.out, 'client', figures)
  }
  await Promise.all([group.close(), servers.close()])
})
