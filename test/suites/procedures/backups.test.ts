/** A group with a replaced member is backed up into a directory, loses every disk, and is restored. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { cliProgram } from '../../../harness/clients/cli.ts'
import { RawClient } from '../../../harness/clients/raw-client.ts'
import { Group, GROUP_NAME } from '../../../harness/group.ts'
import { SLOW_WAIT, WAIT } from '../../../harness/wait.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { cli, editConfig } from '../integration/programs.ts'

const TOPIC = 'saved'

const folder = mkdtempSync(join(tmpdir(), 'dledger-backups-'))
const directory = join(folder, 'backups')
const profile = join(folder, 'profile.yaml')
let group: Group

beforeAll(async () => {
  group = await Group.start()
  await group.createTopic(TOPIC)
  writeFileSync(profile, `endpoints: ${group.endpoints.join(',')}\n`)
})

afterAll(async () => {
  await group.close()
  rmSync(folder, { recursive: true })
})

async function send(body: string): Promise<void> {
  const client = new RawClient(group.member(1).endpoint)
  expect((await client.send(TOPIC, [{ body }])).status?.code).toBe(Code.OK)
  client.close()
}

async function must(...args: readonly string[]): Promise<string> {
  const { code, text } = await cli(...args)
  expect(code, text).toBe(0)
  return text
}

function piped(input: Buffer | undefined, ...args: readonly string[]): Buffer {
  const { status, stdout, stderr } = spawnSync(process.execPath, [cliProgram(), ...args], { input })
  expect(status, String(stderr)).toBe(0)
  return stdout
}

test('a group is restored from an incremental backup with all its members, also after a replacement', async () => {
  await send('first')
  const status = async (): Promise<string> => (await cli('status', '--profile', profile)).text
  expect(await status()).not.toContain('no backup')
  await must('config', 'set', 'backup.ageHoursMax', '1', '--profile', profile)
  await expect.poll(status, SLOW_WAIT).toContain('no backup of the broker group is recorded')
  expect(await must('snapshot', 'backup', directory, '--profile', profile)).toContain(
    'full, because it is the first',
  )
  await expect.poll(status, SLOW_WAIT).not.toContain('no backup')

  const { clusterId } = (await group.member(1).admin.describeMember()) ?? expect.fail('a member answers')
  const replaced = group.member(3)
  const { members } = parse(readFileSync(replaced.configFile, 'utf8')) as { members: { id: number }[] }
  await replaced.signal('SIGKILL')
  rmSync(replaced.dataFolder, { recursive: true })
  const renumbered = members.map((member) => (member.id === 3 ? { ...member, id: 4 } : member))
  editConfig(replaced, { id: 4, members: renumbered, bootstrap: undefined, join: clusterId })
  replaced.start()
  await expect.poll(() => replaced.admin.describeMember(), WAIT).toBeDefined()
  const addresses = ['--peer', replaced.peerAddress, '--client', replaced.endpoint]
  await must('member', 'replace', '3', '--new-id', '4', ...addresses, '--profile', profile)

  await send('second')
  const second = await must('snapshot', 'backup', directory, '--keep', '1d', '--profile', profile, '--json')
  const [added] = JSON.parse(second).groups
  expect(added).toMatchObject({ group: GROUP_NAME, recorded: true })
  expect(added.fullReason).toBeUndefined()
  await expect.poll(status, SLOW_WAIT).toContain(`ago (${new Date(added.savedAtMs).toISOString()})`)
  expect(await must('snapshot', 'verify', directory, '--scratch', folder)).toContain('as on the saved member')
  expect(await must('snapshot', 'list', directory)).toMatch(/full .* complete\n.*incremental .* complete/)
  const streamed = piped(undefined, 'snapshot', 'save', '-', '--profile', profile)
  expect(String(piped(streamed, 'snapshot', 'verify', '-', '--scratch', folder))).toContain('restores')

  await group.killAll()
  const exported = piped(undefined, 'snapshot', 'export', directory, '-')
  for (const member of group.members) {
    rmSync(member.dataFolder, { recursive: true })
    editConfig(member, { bootstrap: undefined, join: undefined })
    const options = ['-c', member.configFile, '--cluster-id', 'restored']
    if (member === replaced) piped(exported, 'snapshot', 'restore', '-', ...options)
    else await must('snapshot', 'restore', directory, ...options)
    member.start()
  }
  await vi.waitFor(async () => {
    const states = [...(await group.states()).values()]
    expect(states.map(({ members: ids }) => ids.map(({ id }) => id).join())).toEqual(Array(3).fill('1,2,4'))
    expect(states.map(({ role }) => role).sort()).toEqual(['follower', 'follower', 'leader'])
    expect(states.every(({ appliedIndex }) => appliedIndex > added.lastIndex)).toBe(true)
  }, WAIT)
  const client = new RawClient(replaced.endpoint)
  const bodies = (await client.drain(TOPIC, 'g', 2)).map(({ body }) => body.toString())
  client.close()
  expect(bodies.toSorted()).toEqual(['first', 'second'])
  expect(await must('snapshot', 'backup', directory, '--profile', profile)).toContain(
    'cluster id has changed',
  )
})

test('a purged topic is restored from a backup, and a repeat adds nothing', async () => {
  const [saved, common] = [join(folder, 'before-purge'), ['--profile', profile]]
  await must('topic', 'create', 'purged', ...common)
  await must('group', 'create', 'reader', ...common)
  await must('produce', 'purged', 'kept', ...common)
  await must('snapshot', 'backup', saved, ...common)
  await must('topic', 'purge', 'purged', '--yes', ...common)
  const restore = (): Promise<string> =>
    must('topic', 'restore', 'purged', '--from', saved, '--json', ...common)
  expect(await restore()).toMatch(/"restored":1,.*"present":0/)
  expect(await restore()).toMatch(/"restored":0,.*"present":1/)
  expect(await must('consume', 'purged', '-g', 'reader', '-n', '1', ...common)).toContain('kept')
})
