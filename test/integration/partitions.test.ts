/** The fault scripts on namespaces of their own: what a person would run by hand, and that nothing stays behind. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import {
  makeNamespaces,
  type Namespaces,
  noNamespaces,
  removeNamespaces,
} from '../../jepsen-like/cluster/namespaces.ts'
import { runScript } from '../../jepsen-like/scripts.ts'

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

/** From whom each member hears: sends one datagram from everybody to everybody. */
function hearing(spaces: Namespaces): string[] {
  const listen = `const s=require('dgram').createSocket('udp4'),h=new Set();s.on('message',(m)=>h.add(String(m)));
    s.bind(7000);setTimeout(()=>{console.log([...h].sort().join(''));process.exit()},3000)`
  const speak = (id: number): string => `const s=require('dgram').createSocket('udp4');
    const all='${spaces.members.map((member) => member.host).join()}'.split(',');
    setInterval(()=>all.forEach((a)=>s.send('${id}',7000,a,()=>{})),50);setTimeout(()=>process.exit(),2500)`
  const script = spaces.members.flatMap(({ id, prefix }) => [
    `${prefix.join(' ')} node -e "${listen}" > ${folder}/heard-${id} &`,
    `${prefix.join(' ')} node -e "${speak(id)}" &`,
  ])
  execFileSync('sh', ['-c', `${script.join('\n')}\nwait`], { timeout: 30_000 })
  return spaces.members.map(({ id }) =>
    execFileSync('cat', [join(folder, `heard-${id}`)], { encoding: 'utf8' }).trim(),
  )
}

possible('each script cuts exactly what its page says, and heal ends it', async () => {
  const { spaces, nodes } = made()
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
    expect([script, ...hearing(spaces)]).toEqual([script, ...heard])
    await runScript(nodes, 'heal')
  }
  expect(hearing(spaces)).toEqual(['123', '123', '123'])
  const rules = execFileSync('ip', ['-n', spaces.members[0]?.prefix.at(-1) ?? '', 'rule'], {
    encoding: 'utf8',
  })
  expect(rules.split('\n')[0]).toMatch(/^0:\s+from all lookup local/)
})

possible('scripts stack in any order, status shows the sum, and heal removes it', async () => {
  const { spaces, nodes } = made()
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
  expect(hearing(spaces)).toEqual(['13', '23', '13'])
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
  expect(hearing(spaces)).toEqual(['1', '2', '3'])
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

possible('namespaces are gone with everything that ran in them', () => {
  const { spaces } = made()
  const name = spaces.members[0]?.prefix.at(-1) ?? ''
  execFileSync('sh', ['-c', `ip netns exec ${name} sleep 1000 >/dev/null 2>&1 &`])
  expect(removeNamespaces(process.pid)).toHaveLength(5)
  const left = execFileSync('ip', ['netns', 'list'], { encoding: 'utf8' })
  expect(left).not.toContain(`dlj-${process.pid}-`)
})
