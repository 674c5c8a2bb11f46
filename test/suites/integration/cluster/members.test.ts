/** Members that come and go while a group of real processes serves. The tests share the group and run in order. */
import { mkdirSync, rmSync } from 'node:fs'
import { beforeAll, expect, test } from 'vitest'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { sleep } from '../../../../harness/wait.ts'
import { until } from '../../../../jepsen-like/workloads/official-client.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import { cli, editConfig } from '../programs.ts'

const TOPIC = 'orders'
const SENDERS = 4
const SEND_EVERY_MS = 100
const WAIT_MS_MAX = 90_000
let group: Group

beforeAll(async () => {
  group = await Group.start()
  return () => group.close()
})

/** Sends through one node, each message once, until it is stopped. */
class Sender {
  readonly acknowledged: string[] = []
  readonly failed: string[] = []
  readonly #client: RawClient
  readonly #running: Promise<unknown>
  #stopped = false

  constructor(node: Member) {
    this.#client = new RawClient(node.endpoint)
    this.#running = Promise.all(Array.from({ length: SENDERS }, (_, n) => this.#send(`s${node.id}-${n}`)))
  }

  async stop(): Promise<void> {
    this.#stopped = true
    await this.#running
    this.#client.close()
  }

  async #send(name: string): Promise<void> {
    for (let n = 0; !this.#stopped; n++) {
      const body = `${name}-${n}`
      const { status } = await this.#client.send(TOPIC, [{ body }], WAIT_MS_MAX)
      if (status?.code === Code.OK) this.acknowledged.push(body)
      else this.failed.push(`${body}: ${status?.code} ${status?.message}`)
      await sleep(SEND_EVERY_MS)
    }
  }
}

function addresses(member: Member): string[] {
  return ['--peer', `127.0.0.1:${member.peerPort}`, '--client', member.endpoint]
}

/** The bodies of all messages, through this node. */
async function bodiesAt(node: Member, expectedCount: number): Promise<Set<string>> {
  const client = new RawClient(node.endpoint)
  const messages = await client.drain(TOPIC, 'readers', expectedCount)
  client.close()
  return new Set(messages.map(({ body }) => Buffer.from(body).toString()))
}

test('members are added, lead, and are removed, each by one command, and what cannot be is refused', async () => {
  const leader = await group.healthy()
  const follower = group.others(leader)[0] as Member
  const asked = ['--endpoints', follower.endpoint]
  const away = await cli('member', 'add', '--peer', '127.0.0.1:1', '--client', '127.0.0.1:2', ...asked)
  expect(away.code).not.toBe(0)
  expect(away.text).toContain('member 4 does not answer at 127.0.0.1:1: start it first')
  const added = await group.joining(4)
  await until(
    'the new member answers',
    WAIT_MS_MAX,
    async () => (await added.admin.describeMember()) !== undefined,
  )
  const again = await cli('member', 'add', '--id', '3', ...addresses(added), ...asked)
  expect(again.text).toContain('member 3 already exists with different settings')
  const done = await cli('member', 'add', ...addresses(added), ...asked)
  expect(done.text).toContain('Member 4 is a voter.')
  group.members.push(added)
  await group.healthy()

  const led = await cli('member', 'transfer', '4', ...asked)
  expect(led.text).toContain('Member 4 leads.')
  expect(await group.healthy()).toBe(added)
  const removed = await cli('member', 'remove', '4', ...asked)
  expect(removed.text).toContain('Member 4 was removed.')
  group.members.pop()
  await group.healthy()
  const unknown = await cli('member', 'remove', '9', ...asked)
  expect(unknown.text).toContain('member 9 does not belong to the group')
  await until('the removed member says so', WAIT_MS_MAX, async () => {
    const problems = (await added.admin.describeMember())?.problems.join() ?? ''
    return problems.includes('was removed from th')
  })
  await added.signal('SIGKILL')

  // All start again, with configuration files that know nothing of it.
  await Promise.all(group.members.map((member) => member.signal('SIGTERM')))
  for (const member of group.members) member.start()
  await group.healthy()
  const { text } = await cli('member', 'list', '--json', ...asked)
  expect(JSON.parse(text)).toMatchObject({ members: [{ id: 1 }, { id: 2 }, { id: 3 }], nextId: 5 })
})

test('a member whose folder is lost is replaced under load, and then another one may die: nothing is lost', async () => {
  const leader = await group.healthy()
  const [node, lost] = group.others(leader) as [Member, Member]
  await leader.admin.createTopic(TOPIC)
  const sender = new Sender(node)
  await until('sends are acknowledged', WAIT_MS_MAX, () => Promise.resolve(sender.acknowledged.length > 50))

  await lost.signal('SIGKILL')
  rmSync(lost.dataFolder, { recursive: true })
  const added = await group.joining(5)
  await until('the new member waits', WAIT_MS_MAX, async () => {
    const problems = (await added.admin.describeMember())?.problems ?? []
    return problems.some((text) => text.includes('is waiting to be added to the group'))
  })
  const asked = ['--endpoints', node.endpoint]
  const replaced = await cli(
    'member',
    'replace',
    String(lost.id),
    '--new-id',
    '5',
    ...addresses(added),
    ...asked,
  )
  expect(replaced).toMatchObject({ code: 0 })
  expect(replaced.text).toContain(`Member 5 replaced member ${lost.id} as a voter.`)
  group.members.splice(group.members.indexOf(lost), 1, added)
  await group.leader()
  expect(JSON.parse((await cli('member', 'list', '--json', ...asked)).text)).toMatchObject({
    committed: true,
    nextId: 6,
    members: group.members
      .map(({ id, endpoint }) => ({ id, clientEndpoint: endpoint, role: 'voter' }))
      .sort((a, b) => a.id - b.id),
  })

  // The one that is left of those who had everything from the start, beside the node that serves.
  await leader.signal('SIGKILL')
  const before = sender.acknowledged.length
  await until('sends go on', WAIT_MS_MAX, () => Promise.resolve(sender.acknowledged.length > before + 50))
  await sender.stop()
  expect(sender.failed).toEqual([])
  const found = await bodiesAt(added, sender.acknowledged.length)
  expect(sender.acknowledged.filter((body) => !found.has(body))).toEqual([])

  const backup = `${leader.dataFolder}.dls`
  const saved = await cli('snapshot', 'save', backup, '-c', leader.configFile, '--json')
  expect(JSON.parse(saved.text).members).toEqual(group.members.map(({ id }) => id).sort((a, b) => a - b))

  // The old id never comes back, with its config and an empty folder neither.
  leader.start()
  await group.healthy()
  await group.sameDigest()
  mkdirSync(lost.dataFolder, { recursive: true })
  editConfig(lost, { bootstrap: undefined, join: 'integration-test' })
  lost.start()
  await until('the lost member is refused', WAIT_MS_MAX, async () => {
    return (await lost.admin.describeMember())?.role === 'refused'
  })
  expect((await lost.admin.describeMember())?.problems.join()).toContain('was removed from this group')
  await lost.signal('SIGKILL')
  const status = await cli('status', '--wait', 'healthy', ...asked)
  expect(status).toMatchObject({ code: 0 })
})

test('clients of a member that is removed while it follows hear at once that they are to go elsewhere', async () => {
  const leader = await group.healthy()
  const removed = group.others(leader)[0] as Member
  for (const topic of [TOPIC, 'quiet']) await leader.admin.createTopic(topic)
  const client = new RawClient(removed.endpoint)
  expect((await client.send(TOPIC, [{ body: 'before' }])).status?.code).toBe(Code.OK)
  const polling = client.receive('quiet', 'readers', { waitMs: 300_000 })
  const asked = ['--endpoints', leader.endpoint]
  expect(await cli('member', 'remove', String(removed.id), ...asked)).toMatchObject({ code: 0 })
  await until('the removed member says so', WAIT_MS_MAX, async () => {
    return (await removed.admin.describeMember())?.role === 'refused'
  })
  const { status } = await client.send(TOPIC, [{ body: 'after' }])
  // The outcome of a poll that had reached the leader is unknown, which PROXY_TIMEOUT reports.
  expect([Code.INTERNAL_SERVER_ERROR, Code.PROXY_TIMEOUT]).toContain((await polling).code)
  expect(status).toMatchObject({ code: Code.INTERNAL_SERVER_ERROR })
  expect(status?.message).toContain('try another one')
  client.close()
})
