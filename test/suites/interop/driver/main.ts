/** `npm run interop`: a group, the programs of five languages, the cases, a table. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { exitOnSignals } from '../../../../harness/processes.ts'
import { Agent } from './agent.ts'
import { type Case, Setting } from './case.ts'
import { ACCESS_CASES, CASES, GROUP_CASES } from './cases.ts'
import { Cluster } from './cluster.ts'
import { runExamples } from './examples.ts'
import { lackOf } from './features.ts'
import { runKills } from './kills.ts'
import { type Language, LANGUAGES } from './languages.ts'
import { EXAMPLES_CASE, KILLS, type Layout, optionsOf, type RunOptions, USAGE } from './options.ts'
import { Results, tables } from './results.ts'
import { agentEnvironment, type Run } from './run.ts'
import { buildAll, createLogFolder, inTurn } from './steps.ts'

/** Cases of a language that run beside each other: they mostly wait. */
const CASES_AT_ONCE = 5
/** Without bounds on lateness, cases may slow each other down. */
const CASES_AT_ONCE_IN_CI = 10
const LANGUAGES_AT_ONCE = 2
/** In CI TLS is tried with these. */
const TLS_CASES_OF_CI = ['normal', 'push']
/** Without `--auth`, these also run with credentials. */
const AUTH_SAMPLE = [...ACCESS_CASES.map(({ name }) => name), 'push', 'transaction']
const WRONG_USAGE = 64

const options = optionsOf(process.argv.slice(2))
if (typeof options === 'string') {
  console.error(`${options}\n\n${USAGE}`)
  process.exitCode = WRONG_USAGE
} else if (options.list) console.log(tables())
else {
  // Exit handlers stop the members, and the agents end with their standard input.
  exitOnSignals()
  const results = new Results()
  process.exit(await results.conclude(main(options, results), options.named))
}

async function main(options: RunOptions, results: Results): Promise<void> {
  const programs = buildAll(
    LANGUAGES.filter(({ name }) => options.languages.includes(name)),
    results,
  )
  if (programs.size === 0) return
  const folder = createLogFolder('run')
  for (const { layout, pass } of layoutsOf(options)) {
    const logs = join(folder, `${pass.auth ? 'auth' : 'open'}${layout === undefined ? '' : `-${layout}`}`)
    mkdirSync(logs)
    const longElections = pass.ci || !KILLS.some((kill) => pass.cases.includes(kill))
    const cluster = await Cluster.start(pass.auth, layout, longElections)
    try {
      const run: Run = { options: pass, cluster, results, folder: logs, programs }
      await inTurn([...programs.keys()], LANGUAGES_AT_ONCE, (language) => runCases(run, language))
      if (pass.cases.includes(EXAMPLES_CASE)) await runExamples(run)
      await runKills(run)
    } finally {
      await cluster.close(logs)
    }
  }
}

/** The passes of each topic layout. Cases that place their own topics run in the first layout only. */
function layoutsOf(options: RunOptions): readonly { layout: Layout | undefined; pass: RunOptions }[] {
  const layouts = options.groups === 1 ? [undefined] : options.layouts
  return layouts.flatMap((layout, n) => {
    const cases = options.cases.filter((name) => n === 0 || !GROUP_CASES.some((one) => one.name === name))
    return passesOf({ ...options, cases }).map((pass) => ({ layout, pass }))
  })
}

/** The options for each group that the run starts: one without access control, one with it, or both. */
function passesOf(options: RunOptions): readonly RunOptions[] {
  const only = (keep: (name: string) => boolean): RunOptions => ({
    ...options,
    cases: options.cases.filter(keep),
  })
  // The example programs take no credentials.
  const passes = options.auth
    ? [only((name) => name !== EXAMPLES_CASE)]
    : [
        only((name) => !ACCESS_CASES.some((one) => one.name === name)),
        { ...only((name) => AUTH_SAMPLE.includes(name)), auth: true, tls: options.tls.slice(0, 1) },
      ]
  return passes.filter(({ cases }) => cases.length > 0)
}

/** Every case of one language, without TLS and with it, each kind of connection in one process. */
async function runCases(run: Run, language: Language): Promise<void> {
  const { options, cluster, programs, results, folder } = run
  for (const tls of options.tls) {
    const suffix = `${cluster.suffix}${options.auth ? ' (auth)' : ''}${tls ? ' (TLS)' : ''}`
    const wanted = CASES.filter(
      ({ name }) => options.cases.includes(name) && !(tls && options.ci && !TLS_CASES_OF_CI.includes(name)),
    )
    const able = wanted.filter((one) => {
      const lack = lackOf(language.name, language.library, tls ? ['tls', ...one.needs] : one.needs)
      if (lack !== '')
        results.add({
          language: language.name,
          name: one.name + suffix,
          outcome: 'lacking',
          text: lack,
          seconds: 0,
        })
      return lack === ''
    })
    if (able.length === 0) continue
    const leader = await cluster.group.healthy()
    const { endpoints, before } = cluster.all(language, cluster.group.others(leader)[0] ?? leader)
    const logs = join(folder, `${language.name}${tls ? '-tls' : ''}`)
    const command = [...before, ...(programs.get(language) ?? [])]
    const env = agentEnvironment(run, language, logs)
    const startAgent = (more: Readonly<Record<string, string>>): Agent =>
      new Agent({ language: language.name, command, endpoints, tls, env: { ...env, ...more }, folder: logs })
    const agent = startAgent({})
    const closing: Promise<void>[] = []
    await inTurn(able, options.ci ? CASES_AT_ONCE_IN_CI : CASES_AT_ONCE, async (one) => {
      const prefix = `${language.name}-${one.name}${tls ? '-tls' : ''}`
      const setting = new Setting({
        agent,
        language,
        member: leader,
        prefix,
        topicGroups: cluster.topicGroups,
        users: cluster.users,
        startAgent,
        isTimed: !options.ci,
      })
      await runOne(results, language.name, one.name + suffix, one, setting)
      // A library stops a consumer only after its long poll, which the next case need not wait for.
      closing.push(setting.close())
    })
    await Promise.all(closing)
    await agent.end()
  }
}

async function runOne(
  results: Results,
  language: string,
  name: string,
  one: Case,
  setting: Setting,
): Promise<void> {
  const started = performance.now()
  let fault = ''
  try {
    await one.run(setting)
  } catch (error) {
    fault = String(error)
  }
  const seconds = (performance.now() - started) / 1_000
  const text = fault === '' ? setting.notes.join('; ') : fault
  results.add({ language, name, outcome: fault === '' ? 'passed' : 'failed', text, seconds })
}
