/** What is done with ledgers, and with the broker group as a whole. */
import { crc32 } from 'node:zlib'
import { expect, vi } from 'vitest'
import type { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { WAIT } from '../../../../harness/wait.ts'
import type { Answer, Caller } from './caller.ts'
import { ADMIN, newTopic, type Story, send } from './story.ts'

const LEDGER = 'dledger.v1.Ledger'
const MEMBERS = 'dledger.v1.Members'
const NAMES = 'dledger.v1.NameServer'

async function entriesOf(calls: Caller, ledger: string): Promise<[number, string][]> {
  const items = await calls.collect(`${LEDGER}/Read`, { ledger })
  return items.flatMap(({ entries }) =>
    entries.map(({ index, body }: { index: number; body: Buffer }) => [index, String(body)]),
  )
}

const ledgers: Story = {
  claim: 'what was appended to a ledger is read under its indexes, what was trimmed or deleted is gone',
  covers: [
    'CreateLedger',
    'DeleteLedger',
    'ListLedgers',
    'Append',
    'AppendStream',
    'Campaign',
    'Resign',
    'DeposeWriter',
    'WatchWriter',
    'Read',
    'ReadPage',
    'UpdateLedger',
    'SaveSnapshot',
    'AbortSnapshot',
    'DiscardSnapshot',
    'LoadSnapshot',
    'Status',
    'Trim',
  ].map((name) => `${LEDGER}/${name}`),
  act: async (calls) => {
    const ledger = 'journal'
    for (const name of [ledger, 'burnt']) await calls.ask(`${LEDGER}/CreateLedger`, { name })
    const entries = ['a', 'b', 'c'].map((text) => Buffer.from(text))
    const { appendedAtMs } = await calls.ask(`${LEDGER}/Append`, { ledger, entries })
    const data = Buffer.from('ab')
    const snapshot = { index: 2, appendedAtMs, checksum: crc32(data) }
    await calls.ask(`${LEDGER}/SaveSnapshot`, { ledger, uploadId: 'bad', data, ...snapshot, index: 3 })
    const { savedAtMs } = (await calls.ask(`${LEDGER}/Status`, { ledger })).snapshot
    await calls.ask(`${LEDGER}/DiscardSnapshot`, { ledger, index: 3, savedAtMs })
    await calls.ask(`${LEDGER}/SaveSnapshot`, { ledger, uploadId: 'u', data, index: 1, appendedAtMs })
    await calls.ask(`${LEDGER}/AbortSnapshot`, { ledger, uploadId: 'u' })
    await calls.ask(`${LEDGER}/SaveSnapshot`, { ledger, uploadId: 'u', data, ...snapshot })
    const update = { name: ledger, entriesMax: 9 }
    expect(await calls.ask(`${LEDGER}/UpdateLedger`, update)).toMatchObject({ firstIndex: 1 })
    const stream = calls.open(`${LEDGER}/AppendStream`)
    const results: Answer[] = []
    stream.on('data', (answer: Answer) => results.push(...answer.results))
    stream.write({ ledger, entries: [Buffer.from('d')] })
    stream.write({ entries: [Buffer.from('e')] })
    stream.end()
    await new Promise((resolve, reject) => stream.once('end', resolve).once('error', reject))
    expect(results.map(({ appended }) => appended.lastIndex)).toEqual([4, 5])
    await calls.ask(`${LEDGER}/Trim`, { ledger, firstIndex: 3 })
    const candidate = { ledger, candidateId: 'c', leaseMs: 60_000 }
    const { token } = await calls.ask(`${LEDGER}/Campaign`, candidate)
    expect((await calls.ask(`${LEDGER}/WatchWriter`, { ledger })).writer.token).toBe(token)
    await calls.ask(`${LEDGER}/Resign`, candidate)
    const deposed = await calls.ask(`${LEDGER}/Campaign`, { ...candidate, candidateId: 'd' })
    await calls.ask(`${LEDGER}/DeposeWriter`, { ledger, token: deposed.token })
    await calls.ask(`${LEDGER}/DeleteLedger`, { name: 'burnt' })
    return async (after) => {
      expect((await after.ask(`${LEDGER}/WatchWriter`, { ledger })).writer).toBeNull()
      const page = await after.ask(`${LEDGER}/ReadPage`, { ledger })
      expect(page.entries.map(({ index }: Answer) => index)).toEqual([3, 4, 5])
      expect(await entriesOf(after, ledger)).toEqual([
        [3, 'c'],
        [4, 'd'],
        [5, 'e'],
      ])
      const state = {
        name: ledger,
        firstIndex: 3,
        lastIndex: 5,
        entries: 3,
        snapshot,
        retention: { entriesMax: 9 },
      }
      expect(await after.ask(`${LEDGER}/LoadSnapshot`, { ledger })).toMatchObject({ snapshot, data })
      expect(await after.ask(`${LEDGER}/Status`, { ledger })).toMatchObject(state)
      expect((await after.ask(`${LEDGER}/ListLedgers`, {})).ledgers).toMatchObject([state])
    }
  },
}

const names: Story = {
  claim: 'a name server learns from the survivors who leads now, and what topics there are',
  covers: ['Register', 'DescribeCluster', 'DescribeTopicRoute'].map((name) => `${NAMES}/${name}`),
  act: async (calls, { nameServer }) => {
    await newTopic(calls, 'known', { queueCount: 2 })
    await calls.at(nameServer).ask(`${NAMES}/Register`, {
      clusterId: 'elsewhere',
      group: 'broker-other',
      memberId: 1,
      members: [{ id: 1, clientEndpoint: '127.0.0.1:1', peerEndpoint: '127.0.0.1:2' }],
      leaderId: 1,
      term: 7,
      version: 'test',
      topics: [{ name: 'far', messageType: 1, queueCount: 3 }],
    })
    return async (after, { leader }) => {
      const server = after.at(nameServer)
      const { groups } = await server.ask(`${NAMES}/DescribeCluster`, { group: 'broker-other' })
      expect(groups).toMatchObject([{ leaderId: 1, term: 7, members: [{ clientEndpoint: '127.0.0.1:1' }] }])
      const far = await server.ask(`${NAMES}/DescribeTopicRoute`, { topic: 'far' })
      expect(far.topic).toMatchObject({ name: 'far', queueCount: 3 })
      const { leaderId } = await after.ask(`${MEMBERS}/List`, {})
      expect(leaderId).not.toBe(leader.id)
      const known = async (): Promise<object> => {
        const { groups: found, topic } = await server.ask(`${NAMES}/DescribeTopicRoute`, { topic: 'known' })
        return { leaderId: found[0]?.leaderId, queueCount: topic?.queueCount }
      }
      await expect.poll(known, WAIT).toEqual({ leaderId, queueCount: 2 })
    }
  },
}

const saved: Story = {
  claim: 'a backup of a survivor holds what was acknowledged, as of what it says it has applied',
  covers: [
    ...['Save', 'Copy', 'ListGroups', 'Record'].map((name) => `dledger.v1.Snapshots/${name}`),
    `${ADMIN}/DescribeMember`,
  ],
  act: async (calls) => {
    await newTopic(calls, 'backed-up')
    await send(calls, 'backed-up', { body: 'in every backup there is this sentence' })
    return async (after) => {
      const { clusterId, appliedIndex } = await after.ask(`${ADMIN}/DescribeMember`, {})
      for (const name of ['Save', 'Copy']) {
        const parts = await after.collect(`dledger.v1.Snapshots/${name}`, {})
        const bytes = Buffer.concat(parts.map(({ data }) => data))
        for (const text of [clusterId, 'backed-up', 'in every backup there is this sentence']) {
          expect(bytes.includes(text)).toBe(true)
        }
      }
      expect(appliedIndex).toBeGreaterThan(0)
      expect((await after.ask('dledger.v1.Snapshots/ListGroups', {})).groups).toHaveLength(1)
      await after.ask('dledger.v1.Snapshots/Record', { clusterId, savedAtMs: 1_000 })
      const recorded = async (): Promise<number> =>
        (await after.ask(`${ADMIN}/DescribeMember`, {})).lastBackupMs
      await expect.poll(recorded, WAIT).toBe(1_000)
    }
  },
}

async function rolesOf(calls: Caller): Promise<Record<string, string>> {
  const { members } = await calls.ask(`${MEMBERS}/List`, {})
  return Object.fromEntries(members.map(({ id, role }: { id: number; role: string }) => [id, role]))
}

function addressesOf(member: Member): object {
  return {
    id: member.id,
    clientEndpoint: member.endpoint,
    peerEndpoint: `127.0.0.1:${member.peerPort}`,
  }
}

/** Starts a member with an empty folder and waits until it is there to be taken in. */
async function joined(group: Group, id: number): Promise<Member> {
  const member = await group.joining(id)
  group.members.push(member)
  const { problems } = await vi.waitFor(
    async () =>
      (await member.admin.describeMember()) ??
      expect.fail(`member ${id} does not answer (exit code ${member.process?.exitCode}):\n${member.log()}`),
    WAIT,
  )
  expect(problems).toContainEqual(expect.stringContaining('is waiting to be added to the group'))
  return member
}

const members: Story = {
  claim:
    'members that were added, put in the place of another and removed are so for all, and one may be told to lead',
  covers: [
    ...['List', 'Add', 'Replace', 'Update', 'Remove', 'Transfer', 'Promote', 'SwitchSite'].map(
      (name) => `${MEMBERS}/${name}`,
    ),
    ...['ChangeMembers', 'Transfer'].map((name) => `${LEDGER}/${name}`),
  ],
  act: async (calls, { group, leader, first, second }) => {
    const added = await joined(group, 4)
    await calls.ask(`${MEMBERS}/Add`, { ...addressesOf(added), listens: true })
    return async (after) => {
      const voters = { [leader.id]: 'voter', [first.id]: 'voter', [second.id]: 'voter' }
      expect(await rolesOf(after)).toEqual({ ...voters, 4: 'learner' })
      const renamed = added.endpoint.replace('127.0.0.1', 'localhost')
      await after.ask(`${MEMBERS}/Update`, { id: 4, clientEndpoint: renamed })
      expect((await after.ask(`${MEMBERS}/List`, {})).members.at(-1).clientEndpoint).toBe(renamed)
      const left = await after.ask(`${LEDGER}/ChangeMembers`, { remove: { id: 4 } })
      expect(left.members.map(({ id }: { id: number }) => id)).toEqual(Object.keys(voters).map(Number))
      // One that is gone stays gone.
      await after.ask(`${MEMBERS}/Remove`, { id: 4 })
      expect(await rolesOf(after)).toEqual(voters)
      const fifth = await joined(group, 5)
      await after.ask(`${MEMBERS}/Replace`, { oldId: leader.id, ...addressesOf(fifth) }, 30_000)
      const replaced = { [first.id]: 'voter', [second.id]: 'voter', 5: 'voter' }
      await expect.poll(() => rolesOf(after), WAIT).toEqual(replaced)
      const to = (await after.ask(`${MEMBERS}/List`, {})).leaderId === first.id ? second : first
      const back = to === first ? second : first
      for (const [service, next] of [
        [MEMBERS, to],
        [LEDGER, back],
      ] as const) {
        await after.ask(`${service}/Transfer`, { to: next.id })
        await expect.poll(async () => (await next.admin.describeMember())?.role, WAIT).toBe('leader')
      }
      await after.ask(`${MEMBERS}/Add`, {
        ...addressesOf(await joined(group, 6)),
        standby: true,
        site: 'west',
      })
      for (const id of [first.id, second.id, 5]) await after.ask(`${MEMBERS}/Update`, { id, site: 'east' })
      await vi.waitFor(() => after.ask(`${MEMBERS}/SwitchSite`, { site: 'west' }), WAIT)
      await after.ask(`${MEMBERS}/Promote`, { id: 5 })
      const switched = { [first.id]: 'learner', [second.id]: 'learner', 5: 'voter', 6: 'voter' }
      await expect.poll(() => rolesOf(after), WAIT).toEqual(switched)
    }
  },
}

/** The stories of ledgers, name servers, backups and members; the last one changes the group and comes last. */
export const GROUP_STORIES: readonly Story[] = [ledgers, names, saved, members]
