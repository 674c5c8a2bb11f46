/** Runs the cases of one client, in one agent process. */
import { join } from 'node:path'
import { Agent } from '../../driver/agent.ts'
import { LANGUAGES } from '../../driver/languages.ts'
import type { Results } from '../../driver/results.ts'
import { inTurn } from '../../driver/steps.ts'
import { eventually, mustReceive } from './checks.ts'
import { type Client, environment, type Feature } from './clients.ts'
import type { Cluster } from './cluster.ts'
import { type Case, Scenario } from './scenario.ts'

/** Cases mostly wait. */
const CASES_AT_ONCE = 8

export interface Pass {
  readonly cluster: Cluster
  readonly results: Results
  readonly logs: string
  readonly tls: boolean
  /** Follows the name of each result. */
  readonly suffix: string
}

export async function runClient(
  pass: Pass,
  client: Client,
  command: readonly string[],
  cases: readonly Case[],
): Promise<void> {
  const { cluster, results, tls } = pass
  const supported = cases.filter(({ needs }) => needs.every((feature) => client.features.includes(feature)))
  if (supported.length === 0) return
  const needed: Feature[] = [...(tls ? ['tls' as const] : []), ...(cluster.users ? ['acl' as const] : [])]
  const lack = needed.find((feature) => !client.features.includes(feature))
  if (lack !== undefined) {
    const text = `${client.library} lacks ${lack}`
    return results.add({
      language: client.name,
      name: `cases${pass.suffix}`,
      outcome: 'lacking',
      text,
      seconds: 0,
    })
  }
  const label = `${client.name}${tls ? '-tls' : ''}`
  const folder = join(pass.logs, label)
  const agent = new Agent({
    language: client.name,
    command,
    endpoints: cluster.nameServer,
    tls,
    env: environment(folder),
    folder,
  })
  const grpc: { agent?: Agent } = {}
  const grpcAgent = (): Agent => (grpc.agent ??= startGrpcAgent(cluster, join(folder, 'grpc')))
  // A client runs twice on a cluster, each time with other cases, and user names must not repeat.
  const prefix = `${label}-before-${supported[0]?.name}`
  await warmUp(new Scenario({ client, agent, cluster, prefix, grpcAgent }))
  // mqadmin runs one command at a time.
  await inTurn(supported, client.features.includes('admin') ? 1 : CASES_AT_ONCE, async (one) => {
    const scenario = new Scenario({ client, agent, cluster, prefix: `${label}-${one.name}`, grpcAgent })
    await results.record(client.name, one.name + pass.suffix, () => one.run(scenario))
    await scenario.close()
  })
  await Promise.all([agent.end(), grpc.agent?.end()])
}

/**
 * The libraries allow a route query 3 s, which includes loading their classes. On a busy machine the first one can
 * time out, so the agent makes it before any case. A lasting fault is left for the cases to report.
 */
async function warmUp(s: Scenario): Promise<void> {
  const exercise = async (): Promise<void> => {
    const topic = await s.topic()
    if (!s.client.features.includes('messaging'))
      return void (await s.agent.ask('run', { args: ['topicList'] }))
    const producer = await s.producer(topic)
    await eventually(() => producer.send('warm-up'))
    await mustReceive(await s.consumer(topic), ['warm-up'])
  }
  await exercise().catch((error: unknown) =>
    console.log(`${s.client.name} did not warm up: ${String(error)}`),
  )
  await s.close()
}

function startGrpcAgent(cluster: Cluster, folder: string): Agent {
  const command = LANGUAGES.find(({ name }) => name === 'node')?.command(folder) ?? []
  return new Agent({
    language: 'node',
    command,
    endpoints: cluster.groups.member(0).endpoint,
    tls: false,
    env: {},
    folder,
  })
}
