/** The procedures of docs/operating/recovery.md with real members. */
import { cpSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import { cli, editConfig, startInVain } from '../programs.ts'

const NAMES = Array.from({ length: 40 }, (_, n) => `m${n}`)

let group: Group

beforeAll(async () => {
  group = await Group.start()
})

afterAll(async () => {
  await group.close()
})

async function expectFenced(member: Member): Promise<void> {
  const identity = (): string => readFileSync(join(member.dataFolder, 'identity.json'), 'utf8')
  await expect.poll(identity, WAIT).toContain('"fenced"')
  await expect.poll(async () => (await member.admin.describeMember())?.role, WAIT).toBe('refused')
  await member.signal('SIGKILL')
  expect(await startInVain(member)).toMatchObject({
    code: 78,
    text: expect.stringContaining('fenced') as string,
  })
}

test('a group that lost two of three disks founds no empty group, recovers, fences the lost members and is full again', async () => {
  const [survivor, ...lost] = group.members as [Member, Member, Member]
  await survivor.admin.createTopic('t')
  const client = new RawClient(survivor.endpoint)
  for (const body of NAMES) expect((await client.send('t', [{ body }])).status?.code).toBe(Code.OK)
  client.close()
  await group.healthy()
  const recover = ['member', 'recover', '-c', survivor.configFile]
  expect((await cli(...recover, '--accept-data-loss')).text).toContain('in use')
  await survivor.signal('SIGKILL')
  expect((await cli(...recover, '--accept-data-loss')).text).toContain('the majority is not lost')
  expect(await cli(...recover, '--accept-data-loss', '--tls')).toMatchObject({
    code: 1,
    text: expect.stringContaining('the majority may not be lost') as string,
  })
  const holder = await group.leader()
  expect(await cli('produce', 't', 'late', '-e', holder.endpoint)).toMatchObject({ code: 0 })

  await group.killAll()
  for (const member of lost) renameSync(member.dataFolder, `${member.dataFolder}.lost`)
  for (const member of group.members) member.start()
  await Promise.all(lost.map(expectFenced))

  await survivor.signal('SIGKILL')
  expect(await cli(...recover)).toMatchObject({
    code: 64,
    text: expect.stringContaining('What may be lost') as string,
  })
  const done = await cli(...recover, '--accept-data-loss', '--json')
  const { clusterId, nextId } = JSON.parse(done.text) as {
    readonly clusterId: string
    readonly nextId: number
  }
  expect(nextId).toBe(4)
  survivor.start()
  await group.leader()

  for (const member of lost) {
    rmSync(member.dataFolder, { recursive: true })
    cpSync(`${member.dataFolder}.lost`, member.dataFolder, { recursive: true })
    member.start()
  }
  await Promise.all(lost.map(expectFenced))

  const advice = [...(await startInVain(holder)).text.matchAll(/"dledger-cli ([^"\\]+)/g)]
  const values = {
    DATA_DIRECTORY: holder.dataFolder,
    NEW_MEMBER: survivor.endpoint,
    'lost.jsonl': `${holder.dataFolder}.jsonl`,
  }
  expect(advice).toHaveLength(2)
  for (const [, command] of advice)
    expect(await cli(...command.split(' ').map((word) => values[word] ?? word))).toMatchObject({ code: 0 })

  group.members.splice(1)
  for (const member of lost) member.admin.close()
  for (const id of [nextId, nextId + 1]) {
    const member = await group.joining(id, clusterId)
    group.members.push(member)
    await expect.poll(() => member.admin.describeMember(), WAIT).toBeDefined()
    const addresses = ['--peer', `127.0.0.1:${member.peerPort}`, '--client', member.endpoint]
    expect(
      await cli('member', 'add', '--id', String(id), ...addresses, '-e', survivor.endpoint),
    ).toMatchObject({ code: 0 })
  }
  await group.sameDigest()
  await survivor.signal('SIGKILL')
  const reader = new RawClient((await group.leader()).endpoint)
  const bodies = (await reader.drain('t', 'g', NAMES.length + 1)).map((message) => message.body.toString())
  reader.close()
  expect(bodies.toSorted()).toEqual([...NAMES, 'late'].toSorted())
})

test('a group is founded once by member init, and an emptied member then does not start', async () => {
  await group.close()
  group = await Group.start({ count: 1 })
  const member = group.member(1)
  await group.killAll()
  rmSync(member.dataFolder, { recursive: true })
  const init = ['member', 'init', '-c', member.configFile, '--cluster-id', 'once']
  expect((await cli(...init)).text).toContain('remove that key')
  editConfig(member, { bootstrap: undefined })
  expect(await cli(...init)).toMatchObject({ code: 0 })
  expect(await cli(...init)).toMatchObject({ code: 78 })
  member.start()
  await group.healthy()
  expect(await member.admin.describeMember()).toMatchObject({ clusterId: 'once' })
  await group.killAll()
  expect((await cli('member', 'clear-doubt', '-c', member.configFile)).text).toContain('not in doubt')
  rmSync(member.dataFolder, { recursive: true })
  expect((await startInVain(member)).text).toContain('member init')
})
