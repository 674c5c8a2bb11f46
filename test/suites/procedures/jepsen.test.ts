/** The runner of `npm run jepsen` from outside: without root, against a group that it did not start, and its slow ways. */
import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { Group } from '../../../harness/group.ts'
import { projectFolder, startLogged } from '../../../harness/processes.ts'
import { sleep, WAIT } from '../../../harness/wait.ts'
import {
  makeNamespaces,
  noNamespaces,
  removeNamespaces,
  SWITCH_PORT,
} from '../../../jepsen-like/cluster/namespaces.ts'
import { SUMMARY_FILE, type Summary } from '../../../jepsen-like/report/summary.ts'
import { runScript } from '../../../jepsen-like/scripts.ts'
import { type Probe, startProbe } from '../../tools/jepsen-like/faults/udp-probe.ts'

const RUNNER = join(projectFolder(), 'scripts', 'jepsen.mjs')
const RUN_MS_MAX = 240_000
const PACKETS = 200
/** The delay of the slow link less its jitter. */
const SLOW_MS_MIN = 245
const SHORT_RUN = ['--ci', '--once', '--time', '1', '--rate', '50']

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
  readonly code: unknown
  readonly text: string
  readonly summary: Summary
}

/** Runs `npm run jepsen` with these arguments to its end, where `prefix` leads. */
async function run(args: readonly string[], prefix: readonly string[] = [], env = process.env): Promise<Run> {
  const [program, ...rest] = [...prefix, process.execPath, RUNNER, ...args, '--folder', join(folder, 'runs')]
  const [code, text] = await new Promise<[unknown, string]>((resolve) => {
    execFile(program, rest, { env, timeout: RUN_MS_MAX }, (error, out, notes) =>
      resolve([error?.code, `${out}${notes}`]),
    )
  })
  const name = readdirSync(join(folder, 'runs')).sort().at(-1) ?? ''
  const summary = JSON.parse(readFileSync(join(folder, 'runs', name, SUMMARY_FILE), 'utf8')) as Summary
  return { code, text, summary }
}

test(
  'a run without root injects the faults that it can, and fails for the others',
  async () => {
    // Without the program `ip` there are no namespaces either, whoever runs it.
    const args = [...SHORT_RUN, '--nemesis', 'kill-follower,isolate-leader,power-cut-all']
    const { code, text, summary } = await run(args, [], { ...process.env, PATH: folder })
    expect(text).toContain('the members are on loopback, faults of network and disks are left out')
    expect(text).toMatch(
      /left out, because .*hosts: isolate-leader\n +left out, because .*disks of their own: power-cut-all\n/,
    )
    expect(summary.faults.map(({ name }) => name)).toEqual(['kill-follower'])
    expect(text).toMatch(/^FAIL requested faults: .*\n\d+ passed, 1 failed$/m)
    expect(code).toBe(2)
  },
  RUN_MS_MAX,
)

possible(
  'a group that runs elsewhere is cut by its file of hosts, judged, and left whole',
  async () => {
    const spaces = makeNamespaces(3)
    const nodes = join(folder, 'nodes')
    writeFileSync(nodes, spaces.nodesText)
    await Group.launch({ places: spaces.members, folder })
    const args = ['--nodes', nodes, ...SHORT_RUN, '--nemesis', 'isolate-leader,kill-leader']
    const { code, text, summary } = await run(args, spaces.clientPrefix)
    expect(text).toContain('the members were not started from here: kill-leader')
    expect(summary.faults.map(({ name }) => name)).toEqual(['isolate-leader'])
    expect(text).toMatch(/^FAIL requested faults: .*\n\d+ passed, 1 failed$/m)
    expect(code).toBe(2)
    expect(await runScript(nodes, 'status')).toMatch(/^(198\.18\.0\.\d: hears everybody\n){4}.*HEALTHY/s)
  },
  RUN_MS_MAX,
)

/** The delays in milliseconds of those of `PACKETS` datagrams that arrive. Waits for `countMin` of them. */
async function delays(from: Probe, to: Probe, countMin = PACKETS): Promise<number[]> {
  const tag = randomUUID()
  await passes(from, to)
  for (let sent = 0; sent < PACKETS; sent++) {
    from.send(to, tag)
    await sleep(2)
  }
  await passes(from, to)
  await expect.poll(() => to.arrivals(tag).length, WAIT).toBeGreaterThanOrEqual(countMin)
  return to.arrivals(tag).map(({ delayMs }) => delayMs)
}

/** Waits until a new datagram has passed the link. */
async function passes(from: Probe, to: Probe): Promise<void> {
  const tag = randomUUID()
  await vi.waitUntil(() => {
    from.send(to, tag)
    return to.arrivals(tag).length > 0
  }, WAIT)
}

possible('a slow member is late and a flaky one loses packets, one way only, until heal', async () => {
  const spaces = makeNamespaces(3)
  const nodes = join(folder, 'nodes')
  writeFileSync(nodes, spaces.nodesText)
  const program = join(projectFolder(), 'jepsen-like', 'cluster', 'user-switch.ts')
  const line = [program, spaces.clientHost, String(SWITCH_PORT), `${nodes}.shapes`]
  startLogged(line, join(folder, 'switch.log'), spaces.clientPrefix)
  const [slow, flaky, third] = (await Promise.all(spaces.members.map(startProbe))) as [Probe, Probe, Probe]
  // A stall can delay a whole series, but one quick datagram proves that a link is not slowed.
  const expectPrompt = (from: Probe, to: Probe): Promise<void> =>
    expect.poll(async () => Math.min(...(await delays(from, to))), WAIT).toBeLessThan(SLOW_MS_MIN)

  await runScript(nodes, 'slow', slow.host, '300', '50')
  await runScript(nodes, 'flaky', flaky.host, '50')
  await expectPrompt(third, slow)
  expect(Math.min(...(await delays(slow, third)))).toBeGreaterThanOrEqual(SLOW_MS_MIN)
  expect((await delays(flaky, third, PACKETS / 4)).length).toBeLessThan((3 * PACKETS) / 4)

  await runScript(nodes, 'heal')
  await expectPrompt(slow, third)
})
