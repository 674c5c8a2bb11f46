/** A topic that was made is there, on every node, whoever dies meanwhile. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'

const TOPICS = 30
const KILL_AT = 12
const RESTART_AT = 20
let group: Group

beforeAll(async () => {
  group = await Group.start()
})

afterAll(async () => {
  await group.close()
})

test('topics made on one node are routed at once by the other two, also across the death of a leader', async () => {
  const first = await group.healthy()
  const maker = group.others(first)[0] as Member
  const routers = new Map(group.members.map((member) => [member, new RawClient(member.endpoint)]))
  for (let n = 0; n < TOPICS; n++) {
    if (n === KILL_AT) await first.signal('SIGKILL')
    if (n === RESTART_AT) first.start()
    const name = `t${n}`
    await maker.admin.createTopic(name)
    const asked = [...routers].filter(([member]) => member.alive && (member !== first || n < KILL_AT))
    const routes = await Promise.all(asked.map(([, router]) => router.route(name)))
    expect(routes.map((route) => route.status?.code)).toEqual(asked.map(() => Code.OK))
  }
  await group.healthy()
  const { topics } = (await first.admin.call('ListTopics', {})) as { topics: readonly unknown[] }
  expect(topics).toHaveLength(TOPICS)
  for (const router of routers.values()) router.close()
})

test('what one member was told is described by the others at once', async () => {
  const leader = await group.healthy()
  const [teller, asked] = group.others(leader) as [Member, Member]
  for (let n = 0; n < 20; n++) {
    await teller.admin.createGroup(`g${n}`)
    expect(await asked.admin.describeGroup(`g${n}`)).toMatchObject({ summary: { lag: 0 } })
    await teller.admin.call('UpdateGroup', { name: `g${n}`, attemptsMax: 3 })
    const { groups } = (await asked.admin.call('ListGroups', {})) as { groups: readonly object[] }
    expect(groups).toContainEqual(expect.objectContaining({ name: `g${n}`, attemptsMax: 3 }))
  }
})
