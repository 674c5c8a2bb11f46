/** The runner of `npm run jepsen` from outside: without root, against a group that it did not start, and its slow ways. */
import { execFile, execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Group } from '../../harness/group.ts'
import { projectFolder, startLogged } from '../../harness/processes.ts'
import {
  makeNamespaces,
  type Namespaces,
  noNamespaces,
  removeNamespaces,
  SWITCH_PORT,
} from '../../jepsen-like/cluster/namespaces.ts'
import { SUMMARY_FILE, type Summary } from '../../jepsen-like/report/summary.ts'
import { runScript } from '../../jepsen-like/scripts.ts'
import { until } from '../../jepsen-like/workloads/official-client.ts'

const RUNNER = join(projectFolder(), 'scripts', 'jepsen.mjs')
const CLI = join(projectFolder(), 'bin', 'dledger-cli.cjs')
const RUN_MS_MAX = 240_000
const PACKETS = 200

const why = noNamespaces()
const possible = test.runIf(why === '')
if (why !== '') console.warn(`runs with namespaces are left out: ${why}`)

let folder = ''

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-jepsen-'))
})

afterEach(() => {
  if (why === '') removeNamespaces(process.pid)
  rmSync(folder, { recursive: true, force: true })
})

interface Run {
  readonly text: string
  readonly summary: Summary
}

/** Runs `npm run jepsen` with these arguments to its end, where `prefix` leads. */
async function run(args: readonly string[], prefix: readonly string[] = [], env = process.env): Promise<Run> {
  const [program, ...rest] = [...prefix, process.execPath, RUNNER, ...args, '--folder', join(folder, 'runs')]
  const text = await new Promise<string>((resolve) => {
    execFile(program, rest, { env, timeout: RUN_MS_MAX }, (_error, out, notes) => resolve(`${out}${notes}`))
  })
  const [name = ''] = readdirSync(join(folder, 'runs'))
  const summary = JSON.parse(readFileSync(join(folder, 'runs', name, SUMMARY_FILE), 'utf8')) as Summary
  return { text, summary }
}

test('a run without root says which faults it leaves out, and makes the others', async () => {
  // Without the program `ip` there are no namespaces either, whoever runs it.
  const args = ['--time', '5', '--once', '--nemesis', 'kill-follower,isolate-leader,power-cut-all']
  const { text, summary } = await run(args, [], { ...process.env, PATH: folder })
  expect(text).toContain('the members are on loopback, faults of network and disks are left out')
  expect(text).toMatch(
    /left out, because .*hosts: isolate-leader\nleft out, because .*disks of their own: power-cut-all\n/,
  )
  expect(summary.faults.map(({ name }) => name)).toEqual(['kill-follower'])
  expect(summary.verdict, text).not.toBe(false)
})

/** Starts a member in each namespace, as somebody else would, and waits until they are well. */
async function startGroup({ members, clientPrefix }: Namespaces): Promise<void> {
  const endpoints = (await Group.launch({ places: members, folder })).endpoints.join(',')
  const [program, ...rest] = [...clientPrefix, process.execPath, CLI, 'status', '--endpoints', endpoints]
  await until('the group is well', 60_000, () => {
    return new Promise((resolve) => execFile(program, rest, (error) => resolve(error === null)))
  })
}

possible(
  'a group that runs elsewhere is cut by its file of hosts, judged, and left whole',
  async () => {
    const spaces = makeNamespaces(3)
    const nodes = join(folder, 'nodes')
    writeFileSync(nodes, spaces.nodesText)
    await startGroup(spaces)
    const args = ['--nodes', nodes, '--time', '5', '--once', '--nemesis', 'isolate-leader,kill-leader']
    const { text, summary } = await run(args, spaces.clientPrefix)
    expect(text).toContain('the members were not started from here: kill-leader')
    expect(summary.faults.map(({ name }) => name)).toEqual(['isolate-leader'])
    expect(summary.verdict, text).not.toBe(false)
    expect(await runScript(nodes, 'status')).toMatch(/^(198\.18\.0\.\d: hears everybody\n){4}.*HEALTHY/s)
  },
  RUN_MS_MAX,
)

/** How long each datagram took from one member to another, in milliseconds; those that were lost are not there. */
async function delays({ members }: Namespaces, from: number, to: number): Promise<number[]> {
  const [sender, receiver] = [members[from - 1], members[to - 1]]
  const listen = `const s=require('dgram').createSocket('udp4'),d=[];s.on('message',(m)=>d.push(Date.now()-Number(m)));
    s.bind(7000,()=>process.stdout.write(' '));
    process.stdin.resume().on('end',()=>setTimeout(()=>{console.log(JSON.stringify(d));process.exit()},1500))`
  const speak = `const s=require('dgram').createSocket('udp4');let n=0;
    setInterval(()=>{if(n++<${PACKETS})s.send(String(Date.now()),7000,'${receiver?.host}');else process.exit()},10)`
  const node = (prefix: readonly string[] = [], script: string) => {
    const [program, ...rest] = [...prefix, process.execPath, '-e', script]
    return promisify(execFile)(program, rest)
  }
  const heard = node(receiver?.prefix, listen)
  await Promise.race([heard, new Promise((resolve) => heard.child.stdout?.once('data', resolve))])
  await node(sender?.prefix, speak).finally(() => heard.child.stdin?.end())
  return JSON.parse((await heard).stdout) as number[]
}

possible('a slow member is late and a flaky one loses packets, one way only, until heal', async () => {
  execFileSync(process.execPath, [RUNNER, '--list'])
  const spaces = makeNamespaces(3)
  const nodes = join(folder, 'nodes')
  writeFileSync(nodes, spaces.nodesText)
  const program = join(projectFolder(), 'dist-jepsen', 'jepsen-like', 'cluster', 'user-switch.js')
  const line = [program, spaces.clientHost, String(SWITCH_PORT), `${nodes}.shapes`]
  startLogged(line, join(folder, 'switch.log'), spaces.clientPrefix)
  const [slow, flaky] = spaces.members.map(({ host }) => host)

  await runScript(nodes, 'slow', slow ?? '', '300', '50')
  await runScript(nodes, 'flaky', flaky ?? '', '50')
  // The way back is not shaped, so it can be measured while the switch starts.
  const back = await delays(spaces, 3, 1)
  expect(back).toHaveLength(PACKETS)
  expect(Math.min(...back)).toBeLessThan(100)
  const late = await delays(spaces, 1, 3)
  expect(late).toHaveLength(PACKETS)
  expect(Math.min(...late)).toBeGreaterThanOrEqual(245)
  const some = await delays(spaces, 2, 3)
  expect(some.length).toBeGreaterThan(PACKETS / 4)
  expect(some.length).toBeLessThan((3 * PACKETS) / 4)

  await runScript(nodes, 'heal')
  const healed = await delays(spaces, 1, 3)
  expect(healed).toHaveLength(PACKETS)
  expect(Math.min(...healed)).toBeLessThan(100)
})
