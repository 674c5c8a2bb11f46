/** `dledger.v1.Monitor` and `dledger-cli events` on two joined groups of real processes, down to a lost quorum. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import { groupName, JoinedGroups } from '../../../../harness/joined-groups.ts'
import type { Member } from '../../../../harness/member.ts'
import { SLOW_WAIT, WAIT } from '../../../../harness/wait.ts'
import { openClient } from '../../../../src/rpc/client.ts'
import type { Draft } from '../../../../src/rpc/draft.ts'
import type { ClusterEvents, MonitorCalls } from '../../../../src/rpc/generated/monitor-types.ts'
import { cli } from '../programs.ts'

let cluster: JoinedGroups

beforeAll(async () => {
  cluster = await JoinedGroups.start({ groups: 2, group: (index) => ({ count: index === 0 ? 3 : 1 }) })
})

afterAll(() => cluster.close())

async function call<Name extends keyof MonitorCalls>(
  member: Member,
  name: Name,
  request: Draft<MonitorCalls[Name]['request']>,
): Promise<MonitorCalls[Name]['response']> {
  await using client = openClient<MonitorCalls>({ service: 'dledger.v1.Monitor', address: member.endpoint })
  return await client.call(name, request, { timeoutMs: 10_000 })
}

test('a member of another group has the verdict of the CLI and the traffic of all groups', async () => {
  const observer = cluster.member(1)
  await expect.poll(async () => (await call(observer, 'GetStatus', {})).verdict, WAIT).toBe('healthy')
  const { groups } = JSON.parse(await cluster.cli(0, 'status', '--json'))
  expect((await call(observer, 'GetStatus', {})).groups.map(({ summary }) => summary)).toEqual(
    groups.map(({ summary }: { summary: string }) => summary),
  )
  await cluster.member(0).admin.createTopic('orders')
  const client = new RawClient(cluster.member(0).endpoint)
  onTestFinished(() => client.close())
  const hasTraffic = async (): Promise<boolean> => {
    await client.send('orders', [{ body: 'hello' }])
    const { total } = await call(observer, 'GetHistory', {})
    return total.some((point) => (point.messagesInPerSecond ?? 0) > 0)
  }
  await expect.poll(hasTraffic, WAIT).toBe(true)
})

test('a transfer of leadership is one event and the cause of its term', async () => {
  const group = cluster.group(0)
  const [successor] = group.others(await group.leader()) as [Member]
  await cluster.cli(0, 'member', 'transfer', String(successor.id))
  const events = async (): Promise<ClusterEvents> =>
    JSON.parse(await cluster.cli(1, 'events', '--json', '--broker-group', groupName(0)))
  const transfers = async (): Promise<object[]> =>
    (await events()).events.filter(({ type }) => type === 'leadershipTransferred')
  await expect
    .poll(transfers, SLOW_WAIT)
    .toMatchObject([{ members: [1, 2, 3], fields: { leader: `${successor.id}` } }])
  expect((await events()).terms).toContainEqual(
    expect.objectContaining({ leaderId: successor.id, cause: 'transfer' }),
  )
})

test('a member without a quorum still reports what it knows', async () => {
  const group = cluster.group(0)
  const survivor = group.member(1)
  for (const member of group.others(survivor)) await member.signal('SIGKILL')
  await expect
    .poll(async () => (await call(survivor, 'GetStatus', {})).groups, WAIT)
    .toMatchObject([
      { verdict: 'no leader', members: [{ error: '' }, { id: 2 }, { id: 3 }] },
      { group: groupName(1), leaderId: 1 },
    ])
  const printed = async (): Promise<string> => (await cli('events', '-e', survivor.endpoint)).text
  await expect.poll(printed, SLOW_WAIT).toMatch(/lost the connection to member 3/)
  expect(await printed()).toMatch(
    /warning: events of member 2 of group \S+ may be missing: no peer connection/,
  )
})
