/** The fault scripts on namespaces of their own: what a person would run by hand, and that nothing stays behind. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { WAIT } from '../../../../harness/wait.ts'
import {
  makeNamespaces,
  type Namespaces,
  noNamespaces,
  removeNamespaces,
} from '../../../../jepsen-like/cluster/namespaces.ts'
import { runScript } from '../../../../jepsen-like/scripts.ts'
import { type Probe, startProbe } from '../../../tools/jepsen-like/faults/udp-probe.ts'

const DATAGRAMS_MIN = 20

const why = noNamespaces()
const possible = test.runIf(why === '')
if (why !== '') console.warn(`the tests of partitions are left out: ${why}`)

let folder = ''

afterEach(() => {
  if (why === '') removeNamespaces(process.pid)
  rmSync(folder, { recursive: true, force: true })
})

function made(): { spaces: Namespaces; nodes: string } {
  folder = mkdtempSync(join(tmpdir(), 'dledger-partitions-'))
  const spaces = makeNamespaces(3)
  const nodes = join(folder, 'nodes')
  writeFileSync(nodes, spaces.nodesText)
  return { spaces, nodes }
}

/**
 * `senders` has the ids that each member must hear. All members send to all, until `DATAGRAMS_MIN` have arrived on
 * every open link. No datagram may have arrived on another link by then.
 */
async function expectHeard(probes: readonly Probe[], senders: readonly string[], what = ''): Promise<void> {
  const tag = randomUUID()
  const heard = (countMin: number): string[] =>
    probes.map((probe) =>
      [1, 2, 3]
        .filter((id) => probe.arrivals(tag).filter(({ from }) => from === id).length >= countMin)
        .join(''),
    )
  await vi.waitFor(
    () => {
      for (const from of probes) for (const to of probes) from.send(to, tag)
      expect(heard(DATAGRAMS_MIN), what).toEqual(senders)
    },
    { ...WAIT, interval: 20 },
  )
  expect(heard(1), what).toEqual(senders)
}

possible('each script cuts exactly what its page says, and heal ends it', async () => {
  const { spaces, nodes } = made()
  const probes = await Promise.all(spaces.members.map(startProbe))
  const shapes: readonly (readonly [string, readonly string[], readonly string[]])[] = [
    ['isolate', ['198.18.0.2'], ['13', '2', '13']],
    ['split', ['198.18.0.1'], ['1', '23', '23']],
    ['one-way', ['198.18.0.1', '198.18.0.2'], ['123', '23', '123']],
    ['one-way', ['198.18.0.2,198.18.0.3', '198.18.0.1'], ['1', '123', '123']],
    ['bridge', ['198.18.0.2'], ['12', '123', '23']],
    ['ring', [], ['12', '23', '13']],
  ]
  for (const [script, words, heard] of shapes) {
    await runScript(nodes, script, ...words)
    await expectHeard(probes, heard, script)
    await runScript(nodes, 'heal')
  }
  await expectHeard(probes, ['123', '123', '123'])
  const rules = execFileSync('ip', ['-n', spaces.members[0]?.prefix.at(-1) ?? '', 'rule'], {
    encoding: 'utf8',
  })
  expect(rules.split('\n')[0]).toMatch(/^0:\s+from all lookup local/)
})

possible('scripts stack in any order, status shows the sum, and heal removes it', async () => {
  const { spaces, nodes } = made()
  const probes = await Promise.all(spaces.members.map(startProbe))
  writeFileSync(join(folder, 'cli.cjs'), '')
  vi.stubEnv('DLEDGER_CLI', join(folder, 'cli.cjs'))
  onTestFinished(() => void vi.unstubAllEnvs())
  const rules = (): string[] =>
    spaces.members.map(({ prefix }) =>
      execFileSync('ip', ['-n', prefix.at(-1) ?? '', 'rule'], { encoding: 'utf8' }),
    )
  const healthy = rules()

  await runScript(nodes, 'one-way', '198.18.0.1', '198.18.0.2')
  await runScript(nodes, 'bridge', '198.18.0.3')
  await runScript(nodes, 'one-way', '198.18.0.2')
  await expectHeard(probes, ['13', '23', '13'])
  expect(await runScript(nodes, 'status')).toContain(
    '198.18.0.1: hears nothing from 198.18.0.2\n198.18.0.2: hears nothing from 198.18.0.1\n198.18.0.3: hears nothing from 198.18.0.2\n',
  )

  // After the first round, each script meets the rules of every other one, and its own.
  const faults = [
    'isolate 198.18.0.1',
    'isolate 198.18.0.2',
    'split 198.18.0.3',
    'bridge 198.18.0.1',
    'one-way 198.18.0.3',
    'ring',
  ]
  for (const fault of [...faults, ...faults]) {
    const [script = '', ...words] = fault.split(' ')
    await runScript(nodes, script, ...words)
  }
  await expectHeard(probes, ['1', '2', '3'])
  await runScript(nodes, 'heal')
  expect(rules()).toEqual(healthy)
})

possible(
  'named hosts lose only the listed ports, in both families, until their timers heal them',
  async () => {
    const { spaces, nodes } = made()
    const names = spaces.members.map(({ prefix }) => prefix.at(-1) ?? '')
    const ip = (host: number, words: string) =>
      spawnSync('ip', ['-n', names[host - 1] ?? '', ...words.split(' ')], { encoding: 'utf8' })
    const hosts = join(folder, 'hosts')
    writeFileSync(hosts, [1, 2, 3].map((n) => `198.18.0.${n} vm${n}\nfd00::${n} vm${n}\n`).join(''))
    for (const n of [1, 2, 3]) ip(n, `address add fd00::${n}/64 dev eth0 nodad`)
    // `ip netns exec` has its own mount namespace.
    const withNames = `sh -c 'mount --bind ${hosts} /etc/hosts && exec "$@"' sh`
    writeFileSync(
      nodes,
      names.map((name, at) => `vm${at + 1}:8081,40911 ip netns exec ${name} ${withNames}\n`).join(''),
    )
    const rules = (): string[] => [1, 2, 3].flatMap((n) => [ip(n, '-4 rule').stdout, ip(n, '-6 rule').stdout])
    const arrives = (packet: string): boolean[] =>
      ['198.18.0.', 'fd00::'].map(
        (net) => ip(2, `route get ${net}2 from ${net}1 iif eth0 ${packet}`).status === 0,
      )
    const healthy = rules()

    await runScript(nodes, 'isolate', 'vm1')
    expect(arrives('ipproto 6 sport 50000 dport 40911')).toEqual([false, false])
    expect(arrives('ipproto 6 sport 8081 dport 50000')).toEqual([false, false])
    expect(arrives('ipproto 6 sport 50000 dport 22')).toEqual([true, true])
    expect(arrives('ipproto 17 sport 50000 dport 8081')).toEqual([true, true])

    vi.stubEnv('DLEDGER_HEAL_AFTER', '1')
    onTestFinished(() => void vi.unstubAllEnvs())
    await runScript(nodes, 'ring')
    const pids = (): string => names.map((name) => execFileSync('ip', ['netns', 'pids', name])).join('')
    await expect.poll(() => [pids(), rules()], { timeout: 60_000, interval: 500 }).toEqual(['', healthy])

    // The rule for local addresses must not move behind a rule of the host's owner.
    ip(2, 'rule add pref 10 lookup main')
    await expect(runScript(nodes, 'one-way', 'vm1', 'vm2')).rejects.toThrow('routing rules of its own')
    expect(ip(2, 'rule').stdout).toMatch(/^0:\s+from all lookup local/)
  },
)

possible('a script that names nobody says so and cuts nothing', async () => {
  const { nodes } = made()
  await expect(runScript(nodes, 'isolate', '10.0.0.9')).rejects.toThrow(/there is no 10\.0\.0\.9 in/)
  await expect(runScript(nodes, 'split')).rejects.toThrow(/split WHO/)
  expect(await runScript(nodes, 'heal')).toBe('')
})

possible('namespaces are gone with everything that ran in them', async () => {
  const { spaces } = made()
  const name = spaces.members[0]?.prefix.at(-1) ?? ''
  const child = spawn('ip', ['netns', 'exec', name, 'sh', '-c', 'echo; exec sleep 1000'])
  await once(child.stdout, 'data')
  expect(removeNamespaces(process.pid)).toHaveLength(5)
  expect(await once(child, 'exit')).toEqual([null, 'SIGKILL'])
  const left = execFileSync('ip', ['netns', 'list'], { encoding: 'utf8' })
  expect(left).not.toContain(`dlj-${process.pid}-`)
})
