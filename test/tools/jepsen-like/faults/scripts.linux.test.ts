import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { runScript } from '../../../../jepsen-like/scripts.ts'

let folder = ''
let nodesFile = ''

/** Three hosts, on each of which a script is not run but written down. */
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-scripts-'))
  nodesFile = join(folder, 'nodes')
  const lines = [1, 2, 3].map((host) => `10.0.0.${host}:8081 cat >${folder}/host-${host} #`)
  writeFileSync(nodesFile, `${lines.join('\n')}\n`)
})

afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(folder, { recursive: true })
})

/** What `dledger-cli status --json` says: who leads, and where each member is, by its id. */
function told(leaderId: number, members: Readonly<Record<number, string>>): void {
  const list = Object.entries(members).map(([id, endpoint]) => ({ id: Number(id), endpoint }))
  const cli = join(folder, 'cli.cjs')
  writeFileSync(cli, `console.log('${JSON.stringify({ groups: [{ leaderId, members: list }] })}')`)
  vi.stubEnv('DLEDGER_CLI', cli)
}

/** The script that a host was given. */
function saidTo(host: number): string {
  const file = join(folder, `host-${host}`)
  return existsSync(file) ? readFileSync(file, 'utf8') : ''
}

/** Whose packets vanish on a host. */
function unheardOn(host: number): string[] {
  return saidTo(host).match(/(?<=^drop )\S+$/gm) ?? []
}

test('an isolated leader hears nobody, and nobody hears it', async () => {
  told(7, { 1: '10.0.0.1:8081', 7: '10.0.0.2:8081', 3: '10.0.0.3:8081' })
  await runScript(nodesFile, 'isolate', 'leader')
  expect(unheardOn(2).sort()).toEqual(['10.0.0.1', '10.0.0.3'])
  expect([unheardOn(1), unheardOn(3)]).toEqual([['10.0.0.2'], ['10.0.0.2']])
})

test('the leader is that of the listed group, although others run on the same hosts', async () => {
  const groupAt = (port: number, leaderId: number) => ({
    leaderId,
    members: [1, 2, 3].map((id) => ({ id, endpoint: `10.0.0.${id}:${port}` })),
  })
  const cli = join(folder, 'cli.cjs')
  writeFileSync(cli, `console.log('${JSON.stringify({ groups: [groupAt(8071, 1), groupAt(8081, 2)] })}')`)
  vi.stubEnv('DLEDGER_CLI', cli)
  await runScript(nodesFile, 'one-way', 'leader')
  expect([1, 2, 3].map(unheardOn)).toEqual([['10.0.0.2'], [], ['10.0.0.2']])
})

test('a member is found by the id that the group tells, where its configuration names the host by a word', async () => {
  writeFileSync(nodesFile, `127.0.0.1:8081 cat >${folder}/host-1 #\n10.0.0.2:8081 cat >${folder}/host-2 #\n`)
  told(2, { 5: 'localhost:8081', 2: '10.0.0.2:8081' })
  await runScript(nodesFile, 'one-way', '5')
  expect([unheardOn(1), unheardOn(2)]).toEqual([[], ['127.0.0.1']])
})

test('a member that is named by its address is found while nobody answers', async () => {
  told(0, { 0: '10.0.0.1:8081' })
  await runScript(nodesFile, 'isolate', '10.0.0.3')
  expect(unheardOn(3).sort()).toEqual(['10.0.0.1', '10.0.0.2'])
  await expect(runScript(nodesFile, 'isolate', 'leader')).rejects.toThrow('nobody leads at the moment')
  await expect(runScript(nodesFile, 'isolate', '1')).rejects.toThrow('knows a member with the id 1')
})

test('what a slow or flaky member sends to each other member is shaped, and nothing else', async () => {
  told(2, { 1: '10.0.0.1:8081', 2: '10.0.0.2:8081', 3: '10.0.0.3:8081' })
  await runScript(nodesFile, 'slow', 'leader', '60', '40')
  expect(saidTo(2)).toContain('\nshape 10.0.0.2 10.0.0.1 60 40 0\n')
  expect([saidTo(1), saidTo(3)]).toEqual(['', ''])
  await runScript(nodesFile, 'flaky', 'followers', '10')
  expect(saidTo(1)).toContain('\nshape 10.0.0.1 10.0.0.2 0 0 10\n')
  const ways = readFileSync(`${nodesFile}.shapes`, 'utf8').trim().split('\n')
  expect(ways).toEqual([
    '10.0.0.2 10.0.0.1 60 40 0',
    '10.0.0.2 10.0.0.3 60 40 0',
    '10.0.0.1 10.0.0.2 0 0 10',
    '10.0.0.1 10.0.0.3 0 0 10',
    '10.0.0.3 10.0.0.1 0 0 10',
    '10.0.0.3 10.0.0.2 0 0 10',
  ])
})

test('slow and flaky combine on one member, and status shows each pair once', async () => {
  told(1, { 1: '10.0.0.1:8081' })
  await runScript(nodesFile, 'slow', '10.0.0.1', '60', '40')
  await runScript(nodesFile, 'flaky', '10.0.0.1', '10')
  expect(saidTo(1)).toContain('\nshape 10.0.0.1 10.0.0.2 60 40 10\n')
  await runScript(nodesFile, 'slow', '10.0.0.1', '20')
  expect(saidTo(1)).toContain('\nshape 10.0.0.1 10.0.0.2 20 0 10\n')
  const shape = '20 ms later, give or take 0, 10 % lost'
  expect(await runScript(nodesFile, 'status')).toContain(
    `10.0.0.1: hears everybody; to 10.0.0.2 ${shape}; to 10.0.0.3 ${shape}\n`,
  )
})

test('a shape is forgotten when the timer of its host has expired', async () => {
  await runScript(nodesFile, 'slow', '10.0.0.1', '60', '40')
  writeFileSync(`${nodesFile}.shapes.timers`, '10.0.0.1 1\n')
  await runScript(nodesFile, 'flaky', '10.0.0.1', '10')
  expect(saidTo(1)).toContain('\nshape 10.0.0.1 10.0.0.2 0 0 10\n')
})

test('with further ports, only those are cut, from each name of the sender and after the timer is set', async () => {
  const lines = ['vm1:8081,peer1:40911', '[fd00::2]:8082,40912'].map(
    (addresses, at) => `${addresses} cat >${folder}/host-${at + 1} #\n`,
  )
  writeFileSync(nodesFile, lines.join(''))
  told(2, { 1: 'vm1:8081', 2: '[fd00::2]:8082' })
  vi.stubEnv('DLEDGER_HEAL_AFTER', '45')
  await runScript(nodesFile, 'one-way', 'vm1', 'leader')
  const ports = ['dport 40912', 'dport 8082', 'sport 40911', 'sport 8081']
  const rules = ['peer1', 'vm1'].flatMap((name) => ports.map((port) => `drop ${name} ${port}`))
  expect(saidTo(2).split('lock; set_timer 45\n')[1]).toBe(`${rules.join('\n')}\n}\n`)
})

test('a timer or a delay that is not a number is refused before anything is done', async () => {
  await expect(runScript(nodesFile, 'slow', '10.0.0.1', '5ms')).rejects.toThrow("'5ms' is not a number")
  for (const seconds of ['0', '5m', '86401']) {
    vi.stubEnv('DLEDGER_HEAL_AFTER', seconds)
    await expect(runScript(nodesFile, 'ring')).rejects.toThrow('whole seconds from 1 to 86400')
  }
  expect([1, 2, 3].map(saidTo)).toEqual(['', '', ''])
})

test('with a profile whose members do not answer, hosts are healed but not cut', async () => {
  const cli = join(folder, 'cli.cjs')
  writeFileSync(cli, `console.log('vm1:8081 cat >${folder}/host-1 #\\nvm2:8081 cat >${folder}/host-2 #')`)
  vi.stubEnv('DLEDGER_CLI', cli)
  writeFileSync(nodesFile, 'endpoints: [vm1:8081, vm2:8081]\n')
  await expect(runScript(nodesFile, 'isolate', 'vm1')).rejects.toThrow('the ports of the group are unknown')
  expect(saidTo(1)).toBe('')
  await runScript(nodesFile, 'heal')
  expect(saidTo(1)).toContain('\nlock; heal\n')
})

test('status does not call a host healthy that did not answer', async () => {
  told(1, { 1: '10.0.0.1:8081' })
  writeFileSync(nodesFile, '10.0.0.1:8081 false\n')
  expect(await runScript(nodesFile, 'status')).toContain('10.0.0.1: did not answer')
})

test('a leader that the file does not name is refused before anything is done', async () => {
  told(7, { 7: '10.0.0.7:8081' })
  for (const words of [
    ['isolate', 'leader'],
    ['isolate', 'followers'],
    ['slow', 'leader', '50'],
  ]) {
    const [name = '', ...args] = words
    await expect(runScript(nodesFile, name, ...args)).rejects.toThrow('there is no 10.0.0.7 in')
  }
  expect([1, 2, 3].flatMap(unheardOn)).toEqual([])
})

test('a host without a command is refused: its script would run on this machine', async () => {
  writeFileSync(nodesFile, '10.0.0.1:8081\n10.0.0.2:8081\n')
  await expect(runScript(nodesFile, 'split', '10.0.0.1')).rejects.toThrow('does not say how to run a command')
})

test('a line that does not begin with an address is refused', async () => {
  writeFileSync(nodesFile, '1 10.0.0.1:8081 ssh root@10.0.0.1\n')
  await expect(runScript(nodesFile, 'heal')).rejects.toThrow("'1' in")
})

test('a half-working link drops at both ends, and towards clients only at the member', async () => {
  const impaired = (host: number): string[] => saidTo(host).match(/^impair_\w+ .*/gm) ?? []
  await runScript(nodesFile, 'trickle', '--clients', '10.0.0.2', '128')
  expect([1, 2, 3].map(impaired)).toEqual([[], ['impair_clients rate 128 8081'], []])
  await runScript(nodesFile, 'black-hole', '10.0.0.2')
  const from = (host: number): string => `impair_member size 1200 10.0.0.${host} - -`
  expect([1, 2, 3].map(impaired)).toEqual([[from(2)], [from(1), from(3)], [from(2)]])
})

test.each([
  ['lossy 10.0.0.1 100', 'PERCENT must be a whole number from 1 to 99'],
  ['black-hole 10.0.0.1 1k', 'BYTES must be a whole number'],
  ['stall 10.0.0.1,10.0.0.9', 'there is no 10.0.0.9'],
  ['trickle clients', "'clients' names no member"],
])('"%s" is refused before any host is changed', async (line, error) => {
  const [name = '', ...args] = line.split(' ')
  await expect(runScript(nodesFile, name, ...args)).rejects.toThrow(error)
  expect(saidTo(1)).toBe('')
})
