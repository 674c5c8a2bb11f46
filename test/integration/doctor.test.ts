/** `dledger-cli doctor` with real ports, directories and members. */
import { once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Group } from '../../harness/group.ts'
import { freePort } from '../../harness/ports.ts'
import type { Finding } from '../../src/cli/doctor/finding.ts'
import { cli } from './programs.ts'

/** Checks that the exit code follows the findings. Those of the disk depend on the machine. */
async function doctor(...args: readonly string[]): Promise<(check: Finding['check']) => string[]> {
  const { code, text } = await cli('doctor', '--json', ...args)
  const { findings } = JSON.parse(text) as { findings: Finding[] }
  expect(code, text).toBe(findings.some(({ level }) => level === 'failure') ? 1 : 0)
  return (check) => findings.filter((finding) => finding.check === check).map(({ level }) => level)
}

test('before the start, doctor finds a port that is taken and leaves no file behind', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-doctor-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const [peer, client, nameServer] = [await freePort(), await freePort(), await freePort()]
  const squatter = createServer().listen(peer, '127.0.0.1')
  onTestFinished(() => void squatter.close())
  await once(squatter, 'listening')
  const file = join(directory, 'member.yaml')
  const members = [{ id: 1, peer: `127.0.0.1:${peer}`, client: `127.0.0.1:${client}` }]
  writeFileSync(
    file,
    JSON.stringify({ id: 1, data: 'data/member', members, nameServers: [`127.0.0.1:${nameServer}`] }),
  )

  const levels = await doctor('-c', file)
  expect(levels('port')).toEqual(['ok', 'failure'])
  expect(levels('nameServer')).toEqual(['warning'])
  expect([levels('fsync'), levels('space'), levels('descriptors')].flat()).toHaveLength(3)
  expect(readdirSync(directory)).toEqual(['member.yaml'])
  expect((await doctor('-c', join(directory, 'missing.yaml')))('config')).toEqual(['failure'])
})

test('doctor accepts a running group, and finds a member that is down', async () => {
  const group = await Group.start()
  onTestFinished(() => group.close())
  await group.healthy()
  const host = await doctor('-c', group.member(1).configFile)
  expect([host('port'), host('peer'), host('member'), host('clock')].flat()).toEqual(Array(7).fill('ok'))

  await group.member(3).signal('SIGKILL')
  const remote = await doctor('-e', group.endpoints.join(','))
  expect(remote('member').filter((level) => level !== 'warning')).toEqual(['ok', 'ok', 'failure'])
  expect(remote('clock')).toEqual(['ok'])
})
