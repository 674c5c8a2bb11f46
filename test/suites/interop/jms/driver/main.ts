/** `npm run interop -- --jms`: stock JMS and AMQP 1.0 clients against groups of three. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Group, type GroupOptions } from '../../../../../harness/group.ts'
import { exitOnSignals } from '../../../../../harness/processes.ts'
import { generateAuth } from '../../../../../harness/secure-group.ts'
import { loadOrCreateCertificate } from '../../../../../src/rpc/tls/certificate.ts'
import { TOPIC_TYPES } from '../../driver/case.ts'
import { chosen } from '../../driver/options.ts'
import { Results } from '../../driver/results.ts'
import { buildAll, createLogFolder } from '../../driver/steps.ts'
import { Users } from '../../driver/users.ts'
import { JAVA_CLIENTS } from './clients.ts'
import { runJoram, runQpid, runRhea, runSpring } from './runner.ts'

const WRONG_USAGE = 64
const NAMES = [...JAVA_CLIENTS.map(({ name }) => name), 'rhea']

const USAGE = `npm run interop -- --jms [options]     stock JMS and AMQP 1.0 clients against groups of three
  --client joram,rhea  only these clients (${NAMES.join(', ')})

The exit code is 0 if nothing failed, 1 if something did or Java or Maven is missing, 64 for wrong usage.`

// Exit handlers stop the members and the clients.
exitOnSignals()
process.exit(await main(process.argv.slice(2)))

async function main(args: string[]): Promise<number> {
  const flag = { type: 'boolean', default: false } as const
  const options = { jms: flag, help: flag, client: { type: 'string', default: 'all' } } as const
  let names: string[]
  try {
    const { values } = parseArgs({ args, options })
    if (values.help) {
      console.log(USAGE)
      return 0
    }
    names = chosen('client', values.client, NAMES)
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${USAGE}`)
    return WRONG_USAGE
  }
  const results = new Results()
  return results.conclude(runClients(names, results), { clients: names })
}

async function runClients(names: readonly string[], results: Results): Promise<void> {
  const wanted = JAVA_CLIENTS.filter(({ name }) => names.includes(name))
  const commands = new Map(Array.from(buildAll(wanted, results), ([{ name }, command]) => [name, command]))
  const [joram, qpid, spring] = ['joram', 'qpid', 'spring'].map((name) => commands.get(name))
  const logs = createLogFolder('jms')
  await withGroup({ folder: join(logs, 'open') }, async (group) => {
    const run = { group, results }
    await group.member(1).admin.createTopic('priority', 10, TOPIC_TYPES.priority)
    const runOthers = async (): Promise<void> => {
      if (names.includes('rhea')) await runRhea(run)
      if (spring) await runSpring(run, spring)
      if (qpid) await runQpid(run, qpid, 'Messaging')
      if (qpid) await runSecurity(join(logs, 'secure'), results, qpid)
    }
    // JORAM spends most of its time waiting for messages that must not arrive.
    await Promise.all([joram && runJoram(run, joram), runOthers()])
    if (qpid) await runQpid(run, qpid, 'Failover')
  })
}

/** Sets up what `Security.java` expects. */
async function runSecurity(folder: string, results: Results, qpid: readonly string[]): Promise<void> {
  const { credentials, member } = generateAuth(folder)
  const { caPath } = await loadOrCreateCertificate(folder, ['127.0.0.1'], Date.now())
  const tls = { cert: join(folder, 'server.crt'), key: join(folder, 'server.key') }
  await withGroup({ folder, user: credentials, config: { ...member, tls } }, async (group) => {
    const users = new Users(group.member(1).endpoint, credentials)
    await users.ready()
    const grants = ['scram', 'tls'].map((name) => ({ resource: `Topic:${name}`, actions: ['Pub', 'Sub'] }))
    const { secretKey } = await users.create('app', grants)
    users.close()
    for (const name of ['scram', 'tls', 'policy']) await group.createTopic(name)
    await runQpid({ group, results }, qpid, 'Security', { APP_SECRET: secretKey, CA_PATH: caPath })
  })
}

async function withGroup(options: GroupOptions, use: (group: Group) => Promise<void>): Promise<void> {
  const config = { topics: { autoCreate: true }, ...options.config }
  const group = await Group.start({ ...options, amqp: true, longElections: true, config })
  try {
    await use(group)
  } finally {
    await group.close()
    for (const { dataFolder } of group.members) rmSync(dataFolder, { recursive: true })
  }
}
