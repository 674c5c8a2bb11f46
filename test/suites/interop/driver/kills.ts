/** A member is killed with -9 in the middle of steady traffic, and started again. */
import { join } from 'node:path'
import type { Member } from '../../../../harness/member.ts'
import { Agent } from './agent.ts'
import { pause, Setting } from './case.ts'
import type { Language, LanguageName } from './languages.ts'
import type { Kill } from './options.ts'
import { agentEnvironment, type Run } from './run.ts'
import { Steady } from './steady.ts'

const DOWN_MS = 3_000
/** In CI the connected node is killed for these only. */
const NODE_KILLED_OF_CI: readonly LanguageName[] = ['node', 'go']

interface Client {
  readonly language: Language
  readonly agent: Agent
  readonly setting: Setting
  steadies: readonly Steady[]
}

/** The leader once, under the traffic of all languages; then for each language the node that it is connected to. */
export async function runKills(run: Run): Promise<void> {
  const { options, programs } = run
  const languages = [...programs.keys()]
  if (options.cases.includes('leader-killed')) await leaderKilled(run, languages)
  if (!options.cases.includes('node-killed')) return
  for (const language of languages) {
    if (options.ci && !NODE_KILLED_OF_CI.includes(language.name)) continue
    await nodeKilled(run, language)
  }
}

/** Every client is connected to one node that stays; the leader is another one, in the second group if there are two. */
async function leaderKilled(run: Run, languages: readonly Language[]): Promise<void> {
  const { cluster, options } = run
  const leader = await cluster.group.healthy()
  const node = cluster.group.others(leader)[0] as Member
  const clients = languages.map((language) => client(run, language, 'leader-killed', node.endpoint, []))
  const started = performance.now()
  const faults = new Map<Client, string>()
  const each = (work: (one: Client) => Promise<void>): Promise<unknown> =>
    Promise.all(
      clients
        .filter((one) => !faults.has(one))
        .map((one) => work(one).catch((error: unknown) => faults.set(one, String(error)))),
    )
  await each(async (one) => {
    const ofLite = one.setting.has('lite') ? [await Steady.startLite(one.setting)] : []
    one.steadies = [await Steady.start(one.setting), ...ofLite]
  })
  const traffic = each(async (one) => {
    const rate = options.rate / one.steadies.length
    await Promise.all(one.steadies.map((steady) => steady.traffic(options.seconds, rate)))
  })
  await pause((options.seconds * 1_000) / 3)
  await killAndStart(await cluster.lastLeader())
  await traffic
  // The verdict asks a member, which may be the one that is still starting.
  await cluster.group.healthy()
  await each(async (one) => {
    await Promise.all(one.steadies.map((steady) => steady.judge(0)))
  })
  for (const one of clients) await finish(run, one, 'leader-killed', faults.get(one) ?? '', started)
}

async function nodeKilled(run: Run, language: Language): Promise<void> {
  const { cluster, options } = run
  const leader = await cluster.group.healthy()
  const started = performance.now()
  let one: Client | undefined
  let fault = ''
  try {
    const { endpoints, before } = cluster.all(language, cluster.group.others(leader)[0] as Member)
    one = client(run, language, 'node-killed', endpoints, before)
    const steady = await Steady.start(one.setting)
    const traffic = steady.traffic(options.seconds, options.rate)
    await pause((options.seconds * 1_000) / 3)
    const counts = [...one.agent.connections(cluster.port)].sort(([, a], [, b]) => b - a)
    const member = cluster.memberAt(counts[0]?.[0] ?? '')
    if (member === undefined) throw new Error(`its connections were not found (${JSON.stringify(counts)})`)
    one.setting.note(`killed node ${member.id}${member === leader ? ', the leader' : ''}`)
    const killedAt = Date.now()
    await killAndStart(member)
    await traffic
    await cluster.group.healthy()
    await steady.judge(killedAt)
  } catch (error) {
    fault = String(error)
  }
  if (one === undefined) {
    const result = {
      language: language.name,
      name: `node-killed${cluster.suffix}`,
      outcome: 'failed',
      text: fault,
    } as const
    run.results.add({ ...result, seconds: 0 })
  } else await finish(run, one, 'node-killed', fault, started)
}

async function killAndStart(member: Member): Promise<void> {
  await member.signal('SIGKILL')
  await pause(DOWN_MS)
  member.start()
}

function client(
  run: Run,
  language: Language,
  kill: Kill,
  endpoints: string,
  before: readonly string[],
): Client {
  const folder = join(run.folder, `${language.name}-${kill}`)
  const command = [...before, ...(run.programs.get(language) ?? [])]
  const env = agentEnvironment(run, language, folder)
  const startAgent = (more: Readonly<Record<string, string>>): Agent =>
    new Agent({ language: language.name, command, endpoints, tls: false, env: { ...env, ...more }, folder })
  const agent = startAgent({})
  const [member] = run.cluster.group.members
  if (member === undefined) throw new Error('the group has no members')
  return {
    language,
    agent,
    setting: new Setting({
      agent,
      language,
      member,
      prefix: `${language.name}-${kill}`,
      topicGroups: run.cluster.topicGroups,
      users: run.cluster.users,
      startAgent,
      isTimed: !run.options.ci,
    }),
    steadies: [],
  }
}

async function finish(run: Run, one: Client, kill: Kill, fault: string, started: number): Promise<void> {
  const { setting, language, agent } = one
  const outcome = fault === '' ? 'passed' : 'failed'
  const text = [fault, ...setting.notes].filter((part) => part !== '').join('; ')
  run.results.add({
    language: language.name,
    name: kill + run.cluster.suffix,
    outcome,
    text,
    seconds: (performance.now() - started) / 1_000,
  })
  await setting.close()
  await agent.end()
}
