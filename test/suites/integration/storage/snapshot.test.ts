/** A group saved from a stopped member while the others go on, and a new group made from the file. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import { cli, editConfig } from '../programs.ts'
import { SignedCaller } from '../signed-caller.ts'

const TOPIC = 'saved'

let group: Group
let file: string

beforeAll(async () => {
  group = await Group.start()
  file = join(group.folder, 'group.dls')
  await group.member(1).admin.createTopic(TOPIC)
})

afterAll(async () => {
  await group.close()
})

async function send(names: readonly string[]): Promise<void> {
  const client = new RawClient(group.member(1).endpoint)
  for (const name of names) {
    expect((await client.send(TOPIC, [{ body: name }])).status?.code).toBe(Code.OK)
  }
  client.close()
}

async function callLedger(id: number, method: string, request = {}) {
  const caller = new SignedCaller(group.member(id).endpoint)
  const outcome = await caller.call(`/dledger.v1.Ledger/${method}`, { ledger: 'l', name: 'l', ...request })
  caller.close()
  expect(outcome).toMatchObject({ result: 'ok' })
  return outcome.responses[0]
}

test('a group that was saved from one stopped member is a new group with all that it held', async () => {
  const names = Array.from({ length: 100 }, (_, n) => `m${n}`)
  await send(names)
  const leader = await group.healthy()
  // A leader that stops hands over, which adds an entry between the two backups.
  const source = group.member(leader.id === 3 ? 2 : 3)
  await callLedger(source.id, 'CreateLedger')
  const { appendedAtMs } = await callLedger(source.id, 'Append', { entries: [Buffer.from('entry')] })
  const data = Buffer.from('the state of an application')
  const snapshot = { index: 1, appendedAtMs, checksum: crc32(data) }
  await callLedger(source.id, 'SaveSnapshot', { ...snapshot, uploadId: 'u', data })
  await callLedger(source.id, 'Trim', { firstIndex: 2 })
  const running = await cli('snapshot', 'save', file, '-c', source.configFile)
  expect(running.code).not.toBe(0)
  const whileItRuns = `${file}.running`
  const online = await cli('snapshot', 'save', whileItRuns, '-e', source.endpoint, '--json')
  expect(online).toMatchObject({ code: 0 })
  expect(await cli('snapshot', 'inspect', whileItRuns, '--json')).toEqual(online)
  await source.signal('SIGTERM')
  const saved = await cli('snapshot', 'save', file, '-c', source.configFile, '--json')
  expect(saved).toMatchObject({ code: 0 })
  await send(['later'])
  source.start()
  await group.healthy()
  const inspected = await cli('snapshot', 'inspect', file, '--json')
  expect(inspected).toEqual(saved)
  const { savedAtMs: _, ...same } = JSON.parse(saved.text) as Readonly<Record<string, unknown>>
  expect(JSON.parse(online.text)).toMatchObject(same)
  const manifest = JSON.parse(saved.text) as { readonly digest: string; readonly clusterId: string }

  for (const member of group.members) {
    await member.signal('SIGKILL')
    rmSync(member.dataFolder, { recursive: true })
  }
  const refused = await cli('snapshot', 'restore', file, '-c', group.member(1).configFile)
  expect(refused.code).not.toBe(0)
  expect(refused.text).toContain(manifest.clusterId)
  for (const member of group.members) {
    rmSync(member.dataFolder, { recursive: true, force: true })
    editConfig(member, { bootstrap: 'another' })
    const restored = await cli('snapshot', 'restore', file, '-c', member.configFile, '--json')
    expect(restored).toEqual(saved)
    member.start()
  }
  await group.healthy()
  const state = await group.member(1).admin.describeMember()
  expect(state?.problems).toEqual([])
  const client = new RawClient(group.member(2).endpoint)
  const got = (await client.drain(TOPIC, 'g', names.length)).map((message) => message.body.toString())
  expect(got.toSorted()).toEqual(names.toSorted())
  client.close()
  expect(await callLedger(3, 'LoadSnapshot')).toMatchObject({ snapshot, data })
  await send(['new'])
  await group.sameDigest()
})
