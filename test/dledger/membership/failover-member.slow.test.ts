import { readFileSync } from 'node:fs'
import { assert, expect, test } from 'vitest'
import { logIndex, nodeId, term } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import { segmentPath, segmentStart } from '../../../src/dledger/log/files/segment.ts'
import { shapeOf } from '../../../src/dledger/log/log-options.ts'
import { FAILOVER_HISTORY, type Failover } from '../../../src/dledger/membership/failover-history.ts'
import {
  followFailovers,
  type OfflineMember,
  surveyMember,
} from '../../../src/dledger/membership/failover-member.ts'
import { divergenceOf } from '../../../src/dledger/membership/divergence.ts'
import { nextEpoch } from '../../../src/dledger/membership/cluster-lineage.ts'
import { knownClusterIds, planFailover } from '../../../src/dledger/membership/failover-plan.ts'
import { MEMBER_SURVEY, type MemberSurvey } from '../../../src/dledger/membership/member-survey.ts'
import { type Identity, IdentityStore } from '../../../src/dledger/membership/identity-store.ts'
import { encodeDetails, type GroupDetails } from '../../../src/dledger/membership/member-details.ts'
import { DoubtFile } from '../../../src/dledger/repair/doubt-file.ts'
import { RecordsGone } from '../../../src/dledger/repair/records-gone.ts'
import { openOrFetchSnapshot } from '../../../src/dledger/snapshot/snapshot-fetcher.ts'
import { isSnapshotReceived } from '../../../src/dledger/snapshot/snapshot-install.ts'
import { readCheckpointIndex, removeCheckpoint } from '../../../src/dledger/tables/checkpoint-file.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { ListMachine, SimGroup, type SimMember, TINY } from '../../support/simulated/sim-group.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'

type Three = [SimMember, SimMember, SimMember]

const SHAPE = shapeOf({ ...TINY, clock: new ManualClock(), create: false })
const EPOCH = { generation: 1, random: '00000000' }
const DETAILS: GroupDetails = {
  highestId: nodeId(6),
  members: [1, 2, 3, 4, 5, 6].map((id) => ({
    id: nodeId(id),
    peer: `h${id}:1`,
    client: `h${id}:2`,
    folderId: '',
    replaces: 0,
    ...(id <= 3 ? { goal: 'none', site: 'east' } : { goal: 'standby', site: 'west' }),
  })),
}

function expected({ id }: SimMember): Parameters<typeof IdentityStore.read>[1] {
  return { clusterId: 'prod', group: 'g', memberId: id, members: id <= 3 ? [1, 2, 3].map(nodeId) : [] }
}

async function twoSites(): Promise<{ group: SimGroup; east: Three; west: Three }> {
  const group = await SimGroup.start(3, 1, TINY)
  const east = [...group.members] as Three
  const west: Three = [await group.join(), await group.join(), await group.join()]
  for (const member of group.members)
    await IdentityStore.create(member.disk, expected(member), `f${member.id}`)
  const target = {
    voters: east.map(({ id }) => id),
    learners: west.map(({ id }) => id),
    details: encodeDetails(DETAILS),
  }
  void (await group.leader()).server?.requests.changeMembers(target)
  await write(group, 'both')
  await group.converge()
  return { group, east, west }
}

/** Fills more than two segments. */
async function write(group: SimGroup, text: string): Promise<void> {
  const leader = await group.leader()
  for (let count = 0; count < 6; count++)
    await Promise.all([group.propose(leader, text.padEnd(1_500)), group.run(75)])
}

async function stop(members: readonly SimMember[]): Promise<void> {
  for (const member of members) {
    await member.server?.close()
    Object.assign(member, { server: null, serve: null })
  }
}

async function offline(member: SimMember): Promise<OfflineMember> {
  return {
    disk: member.disk,
    clock: new ManualClock(),
    logger: new QuietLogger(),
    limits: SHAPE,
    identity: (await IdentityStore.read(member.disk, expected(member))) as Identity,
    tablesIndex: ListMachine.load(await member.kv.get(Uint8Array.of(1))).appliedIndex,
    dropTables: async () => void Object.assign(member, { kv: new SimKv() }),
  }
}

async function start(group: SimGroup, members: readonly SimMember[]): Promise<void> {
  for (const member of members) {
    const { foundedAt = 0, members: founders, fenced } = (await offline(member)).identity
    expect(fenced).toBeUndefined()
    await group.startMember(Object.assign(member, { foundedAt, joins: founders.length === 0 }))
  }
}

async function surveyOf(member: SimMember): Promise<MemberSurvey> {
  return surveyMember(await offline(member))
}

async function follow(members: readonly SimMember[], failovers: readonly Failover[]): Promise<void> {
  for (const member of members) await followFailovers(await offline(member), failovers)
}

async function failOver(members: readonly SimMember[], always = false): Promise<readonly Failover[]> {
  const surveys = await Promise.all(members.map(surveyOf))
  const { followers, failovers } = planFailover(
    surveys,
    nextEpoch(knownClusterIds(surveys), 0, always ? 'ffffffff' : '00000000'),
    { always },
  )
  await follow(
    followers.flatMap((id) => members.filter((one) => one.id === id)),
    failovers,
  )
  return failovers
}

/** Cuts the power of `member` at each modifying disk operation of `action` in turn, and then calls `check`. */
async function atEachCrash(
  all: readonly SimMember[],
  member: SimMember,
  action: () => Promise<unknown>,
  check: () => Promise<void>,
): Promise<void> {
  const saved = all.map((one) => ({ one, disk: one.disk, kv: one.kv }))
  for (let crashAt = 0, isDone = false; !isDone; crashAt++) {
    for (const { one, disk, kv } of saved) Object.assign(one, { disk: disk.copy(), kv: kv.durable() })
    let operations = 0
    member.disk.hook = ({ kind }) => {
      if (kind === 'read' || kind === 'list' || kind === 'open') return
      if (operations++ === crashAt) member.disk.cutPower()
    }
    await action().catch(() => undefined)
    isDone = operations <= crashAt
    member.disk.crash(new Prng(crashAt))
    member.disk = member.disk.copy()
    await check()
  }
}

test('a site that ran on to higher terms returns without an election, and a member can miss two failovers', async () => {
  const { group, east, west } = await twoSites()
  await stop(west)
  for (let round = 0; round < 4; round++) {
    await write(group, 'east alone')
    await stop(east)
    if (round < 3) await start(group, east)
  }
  const [late, ...early] = east
  const first = await failOver(west)
  await follow(early, first)
  await start(group, early)
  await group.run(1_500)
  expect(early.map(({ server }) => server?.status.role)).toEqual(['follower', 'follower'])
  await start(group, west)
  await write(group, 'west')
  await group.converge()
  expect((await group.leader()).server?.status.term).toBe((first[0]?.term ?? 0) + 1)

  await stop(early)
  await write(group, 'west alone')
  await stop(west)
  const second = await failOver(east)
  expect(divergenceOf(await surveyOf(late), second)).toMatchObject({
    commonIndex: first[0]?.log.lastIndex,
    hasOwnEntries: true,
  })
  await follow([late, ...west], second)
  await start(group, group.members)
  expect(early).toContain(await group.leader())
  await group.converge()
  expect([...new Set(late.machine.texts.map((text) => text.trim()))]).toEqual(['both', 'west'])
})

test('a failover finishes after a power failure at any operation', async () => {
  const { group, west } = await twoSites()
  await stop(group.members)
  const [source, other] = west
  const { lastIndex } = (await surveyOf(source)).log
  await atEachCrash(
    west,
    source,
    () => failOver([source, other]),
    async () => {
      const last = (await failOver([source, other])).at(-1)
      expect(await surveyOf(source)).toMatchObject({
        clusterId: last?.clusterId,
        quorums: [[4, 5]],
        log: { lastIndex: lastIndex + 1 },
      })
      expect(await surveyOf(other)).toMatchObject({
        clusterId: last?.clusterId,
        quorums: [],
        fenced: undefined,
      })
    },
  )
})

test.each(['little disk space', 'no checkpoint'])(
  'a source with a damaged log end and %s keeps its intact log and its state',
  async (lack) => {
    const { group, west } = await twoSites()
    const [source] = west
    await write(group, `floor ${source.log?.end}`)
    await group.until('segments are deleted', () => source.log?.base.index !== 0)
    await stop([source])
    const tables = source.kv.copy()
    await start(group, [source])
    await write(group, 'not applied')
    await group.converge()
    const lastByte = (source.log?.end ?? 0) - 1
    await stop(group.members)
    source.kv = tables
    const first = segmentStart(lastByte, SHAPE.segmentBytes)
    source.disk.edit(segmentPath(first), (bytes) => bytes.fill(0xff, lastByte - first - 8, lastByte - first))
    if (lack === 'no checkpoint') await removeCheckpoint(source.disk)
    else source.disk.capacityBytes = source.disk.usedBytes + 7 * SHAPE.segmentBytes
    const before = await surveyOf(source)
    expect(before.defect).toBeUndefined()
    await failOver([source])
    expect(await surveyOf(source)).toMatchObject({
      defect: undefined,
      quorums: [[4]],
      log: { lastIndex: before.log.lastIndex + 1 },
    })
  },
)

test('a survey reports only an identity that survives a power failure', async () => {
  const { group, west } = await twoSites()
  await stop(group.members)
  const [member] = west
  const { disk } = member
  disk.hook = ({ kind }) => void (kind === 'syncFolder' && disk.cutPower())
  const { identity } = await offline(member)
  await expect(IdentityStore.succeed(disk, identity, 'prod.r1-00000000')).rejects.toThrow('be written')
  disk.kill()
  for (let seed = 0; seed < 8; seed++) {
    member.disk = disk.copy()
    const { clusterId } = await surveyOf(member)
    member.disk.crash(new Prng(seed))
    expect((await surveyOf(member)).clusterId).toBe(clusterId)
  }
})

test.each([false, true])(
  'a return finishes after a power failure at any operation (fork deleted: %s)',
  async (isDeleted) => {
    const { group, east, west } = await twoSites()
    const [old] = east
    await stop(west)
    await write(group, 'east alone')
    if (isDeleted) {
      await write(group, `floor ${old.log?.end}`)
      await group.until('segments are deleted', () => old.log?.base.index !== 0)
    }
    await stop(east)
    const failovers = await failOver(west)
    const lastIndex = isDeleted ? 0 : failovers[0]?.log.lastIndex
    await atEachCrash(
      [old],
      old,
      () => follow([old], failovers),
      async () => {
        await follow([old], failovers)
        expect(await surveyOf(old)).toMatchObject({ appliedIndex: 0, log: { lastIndex }, quorums: [] })
      },
    )
    await start(group, [old, ...west])
    await write(group, 'west')
    await group.converge()
  },
)

test('a member without a state before the fork fetches a snapshot, but only the log after the fork', async () => {
  const { group, east, west } = await twoSites()
  const [old] = east
  await write(group, `floor ${old.log?.end}`)
  await group.until('segments are deleted', () => group.members.every(({ log }) => log?.base.index !== 0))
  await stop(west)
  await write(group, 'east alone')
  await stop(east)
  await removeCheckpoint(old.disk)
  await follow([old], await failOver(west))
  await start(group, west)
  const { id, server, log } = await group.leader()
  assert(server !== null && log !== null)
  const { disk, logger, identity } = await offline(old)
  const { clock } = group
  const { foundedAt = 0 } = identity
  const fetched: number[] = []
  let isReceived = false
  const open = async (): Promise<void> => {
    isReceived = await isSnapshotReceived(disk)
    if (!isReceived) throw new RecordsGone(logIndex(1))
  }
  const fetching = openOrFetchSnapshot(open, () => ({
    disk,
    clock,
    logger,
    foundedAt,
    bytesPerSecond: 1 << 30,
    signal: new AbortController().signal,
    log: { ...TINY, clock, create: false, term: log.termOf(logIndex(foundedAt + 1)) },
    examine: (rows) => ListMachine.examine(rows),
    link: { call: (_, request) => server.snapshots.answer(old.id, request) },
    source: {
      peers: [id],
      fetch(_, first, bytesMax) {
        fetched.push(first)
        return log.integrity.serve(first, bytesMax)
      },
    },
  }))
  await Promise.all([fetching, group.until('the snapshot is received', () => isReceived)])
  expect(fetched).toEqual([foundedAt + 1])
  await start(group, [old])
  await group.converge()
})

/** `terms` has one digit for each entry. */
function surveyed(
  id: number,
  terms: string,
  appliedIndex: number,
  more: Partial<MemberSurvey> = {},
): MemberSurvey {
  const runs = Array.from(`0${terms}`, (digit, first) => ({ first, term: Number(digit) }))
  const plain = {
    clusterId: 'prod',
    term: 5,
    startPosition: 0,
    quorums: [[1, 2, 3]],
    details: DETAILS,
    failovers: [],
  }
  return MEMBER_SURVEY.parse({ ...plain, id, appliedIndex, log: { runs, lastIndex: terms.length }, ...more })
}

test('a log with a higher last term is not chosen if it lacks an applied entry', () => {
  const plan = planFailover([surveyed(4, '13', 1), surveyed(5, '12', 2), surveyed(6, '122', 1)], EPOCH)
  expect(plan.followers).toEqual([6, 4, 5])
  expect(divergenceOf(surveyed(4, '13', 1), plan.failovers)?.commonIndex).toBe(1)
  const stored: unknown = JSON.parse(readFileSync('test/formats/failovers-1.json', 'utf8'))
  expect(FAILOVER_HISTORY.parse(stored).failovers).toEqual(plan.failovers)
})

test('during a switch, a failover is needed only until a member has the final configuration', () => {
  const [east, west] = [
    [1, 2, 3],
    [4, 5, 6],
  ]
  const joint = [4, 5].map((id) => surveyed(id, '11', 1, { quorums: [west, east] }))
  expect(planFailover(joint, EPOCH).followers).toEqual([4, 5])
  expect(planFailover([...joint, surveyed(6, '111', 1, { quorums: [west] })], EPOCH).failover).toBeUndefined()
})

test('a member that deleted segments after the fork cannot keep its state', () => {
  const { failovers } = planFailover([surveyed(4, '111', 3, { startPosition: 4_096 })], EPOCH)
  const lacks = (startPosition: number): unknown =>
    divergenceOf(surveyed(1, '1111', 4, { startPosition }), failovers)?.lacksSegments
  expect([4_096, 8_192].map(lacks)).toEqual([false, true])
})

test('a member with a defect is neither the source nor decides the floor, and a site of such members is refused', () => {
  const broken = surveyed(4, '1111', 1, { defect: 'is damaged', startPosition: 9_000 })
  const others = [
    surveyed(5, '11', 1, { startPosition: 100 }),
    surveyed(6, '1', 1, { startPosition: 200, term: 8 }),
  ]
  expect(planFailover([broken, ...others], EPOCH).failover).toMatchObject({
    sourceId: 5,
    floor: 200,
    term: 9,
  })
  expect(() => planFailover([broken], EPOCH)).toThrow('restore a backup: member 4 is damaged')
})

test('a member that the source does not know is left out, and another cluster has no divergence', () => {
  const { followers, excluded, failovers } = planFailover(
    [surveyed(4, '111', 1), surveyed(7, '11', 1)],
    EPOCH,
  )
  expect([followers, excluded]).toEqual([[4], [7]])
  expect(divergenceOf(surveyed(1, '1', 1, { clusterId: 'other' }), failovers)).toBeUndefined()
})

test('a member far behind the recorded terms keeps what it has applied, and has no entries of its own', () => {
  const runs = [{ first: 10, term: 2 }]
  const { failovers } = planFailover([surveyed(4, '', 12, { log: { runs, lastIndex: 12 } })], EPOCH)
  expect(divergenceOf(surveyed(1, '1111', 2), failovers)).toMatchObject({
    commonIndex: 2,
    hasOwnEntries: false,
  })
})

test('a member does not follow a failover that it has no part in, and a source does not after its log has changed', async () => {
  const { group, west } = await twoSites()
  await stop(group.members)
  const [source, other] = west
  const [failover] = planFailover([await surveyOf(source)], EPOCH).failovers
  const refusalOf = (member: SimMember, changes: object) =>
    follow([member], [{ ...failover, ...changes }]).catch(String)
  expect(await refusalOf(other, { formerClusterId: 'other' })).toContain('is not part of the failovers')
  expect(await refusalOf(other, { details: { members: [] } })).toContain('is not part of the failovers')
  const namesake = { members: [{ id: other.id, folderId: 'of another branch' }] }
  expect(await refusalOf(other, { details: namesake })).toContain('is not part of the failovers')
  for (const lastIndex of [failover.log.lastIndex - 1, failover.log.lastIndex + 1])
    expect(await refusalOf(source, { log: { ...failover.log, lastIndex } })).toContain('has changed since')
  expect(await refusalOf(source, { floor: -1 })).toContain('has changed since')
  expect(await surveyOf(source)).toMatchObject({ clusterId: 'prod', fenced: undefined, defect: undefined })
  const ahead = { ...(await offline(source)), tablesIndex: logIndex(failover.log.lastIndex + 1) }
  expect((await surveyMember(ahead)).defect).toContain('has a log that is damaged')
  const stranger = { ...ahead, identity: { ...ahead.identity, memberId: nodeId(9) } }
  expect((await surveyMember(stranger)).defect).toBe('has not copied the log yet')
})

test.each([
  [0, false],
  [-1, true],
])(
  'a member without a state keeps its log only if twice its size is free (%i bytes more)',
  async (surplus, isEmptied) => {
    const { group, east, west } = await twoSites()
    const [old] = east
    await write(group, `floor ${old.log?.end}`)
    await group.until('segments are deleted', () => group.members.every(({ log }) => log?.base.index !== 0))
    await stop(west)
    await write(group, 'east alone')
    await stop(east)
    const segments = (await old.disk.fileSizes('log')).filter(({ name }) => name.endsWith('.segment'))
    const bytes = segments.reduce((sum, file) => sum + file.bytes, 0)
    await removeCheckpoint(old.disk)
    const failovers = await failOver(west)
    old.disk.space = async () => ({ freeBytes: 2 * bytes + surplus, totalBytes: 2 ** 30 })
    await follow([old], failovers)
    expect((await surveyOf(old)).log.lastIndex).toBe(isEmptied ? 0 : failovers[0]?.log.lastIndex)
  },
)

test('a return deletes a checkpoint from after the fork', async () => {
  const { group, east, west } = await twoSites()
  const [old] = east
  await stop(west)
  await write(group, 'east alone')
  await write(group, `floor ${old.log?.end}`)
  await group.until('segments are deleted', () => old.log?.base.index !== 0)
  await stop(east)
  expect(await readCheckpointIndex(old.disk)).toBeDefined()
  await follow([old], await failOver(west))
  expect(await readCheckpointIndex(old.disk)).toBeUndefined()
})

test('a member whose log a return has emptied cannot be the source of a failover', async () => {
  const { group, east, west } = await twoSites()
  const [old] = east
  await stop(west)
  await write(group, 'east alone')
  await write(group, `floor ${old.log?.end}`)
  await group.until('segments are deleted', () => old.log?.base.index !== 0)
  await stop(east)
  await follow([old], await failOver(west))
  expect(await surveyOf(old)).toMatchObject({
    defect: 'has not copied the log yet',
    details: { highestId: 6 },
  })
})

test('after a fail-back before the return, the other branch returns from the common ancestor, despite any power failure', async () => {
  const { group, east, west } = await twoSites()
  await stop(west)
  await write(group, 'east alone')
  await stop(east)
  const first = await failOver(west)
  await start(group, west)
  await write(group, 'west alone')
  await stop(west)
  const second = await failOver(east, true)
  const [old, ...others] = west
  const fork = first[0]?.log.lastIndex
  expect(divergenceOf(await surveyOf(old), second)).toMatchObject({
    commonIndex: fork,
    lostAfter: fork,
    hasOwnEntries: true,
  })
  await expect(follow(east, first)).rejects.toThrow('is not part of the failovers')
  await atEachCrash(
    west,
    old,
    () => follow([old], second),
    async () => {
      await follow([old], second)
      expect(await surveyOf(old)).toMatchObject({ failovers: second, log: { lastIndex: fork } })
    },
  )
  await follow(others, second)
  await start(group, group.members)
  await write(group, 'east again')
  await group.converge()
  expect([...new Set(old.machine.texts.map((text) => text.trim()))]).toEqual([
    'both',
    'east alone',
    'east again',
  ])
})

test('a member stores each failover of its history once', async () => {
  const { group, east, west } = await twoSites()
  await stop(group.members)
  await follow(east, await failOver(west))
  const failovers = await failOver(west, true)
  await follow(east, failovers)
  expect(failovers).toHaveLength(2)
  const stored: unknown = JSON.parse(Buffer.from(east[0].disk.bytesOf('failovers.json')).toString())
  expect(FAILOVER_HISTORY.parse(stored).failovers).toEqual(failovers)
})

test('a returned member forgets the peers that only its discarded branch had', async () => {
  const { group, east, west } = await twoSites()
  await stop(group.members)
  const [old] = east
  const identity = await IdentityStore.load(old.disk, expected(old))
  for (const id of [4, 5, 7])
    await identity?.verifyPeer(nodeId(id), { folderId: `f${id}`, startCount: 1, processId: 'p' })
  const [failover] = await failOver(west)
  const members = failover.details.members.map((one) =>
    one.id === 5 ? { ...one, folderId: 'another' } : one,
  )
  await follow([old], [{ ...failover, details: { ...failover.details, members } }])
  expect(Object.keys((await offline(old)).identity.peers)).toEqual(['4'])
})

test('a failover that only its source followed does not outrank what the other voters have committed since', async () => {
  const { group, east, west } = await twoSites()
  await stop(group.members)
  const [source, ...others] = east
  await follow(
    [source],
    planFailover(await Promise.all(east.map(surveyOf)), EPOCH, { always: true }).failovers,
  )
  await start(group, others)
  await write(group, 'after the interruption')
  await stop(others)
  const failovers = await failOver(east)
  expect(failovers.at(-1)?.details.members.filter(({ goal }) => goal === 'none')).toHaveLength(3)
  await follow(west, failovers)
  await start(group, group.members)
  await write(group, 'renewed')
  await group.converge()
  const texts = new Set(source.machine.texts.map((text) => text.trim()))
  expect([...texts]).toEqual(['both', 'after the interruption', 'renewed'])
})

test('a failover stands if it may have elected a leader, whatever the former cluster has committed since', () => {
  const { failovers } = planFailover(
    [1, 2, 3].map((id) => surveyed(id, '11', 2)),
    EPOCH,
    { always: true },
  )
  const founded = { clusterId: failovers[0].clusterId, failovers }
  const sourceAmong = (...surveys: MemberSurvey[]): unknown =>
    planFailover(surveys, { ...EPOCH, generation: 2 }, { always: true }).failover?.sourceId
  const former = surveyed(2, '1122', 2)
  expect(sourceAmong(surveyed(1, '116', 2, founded), former)).toBe(2)
  expect(sourceAmong(surveyed(1, '1167', 2, founded), former)).toBe(1)
  expect(sourceAmong(surveyed(1, '116', 2, founded), { ...former, id: nodeId(4) })).toBe(1)
})

test('a survey reports that the member may have lost acknowledged entries', async () => {
  const { group, east } = await twoSites()
  const [damaged, doubting, intact] = east
  const lastByte = (damaged.log?.end ?? 0) - 1
  await stop(group.members)
  const first = segmentStart(lastByte, SHAPE.segmentBytes)
  damaged.disk.edit(segmentPath(first), (bytes) => bytes.fill(0xff, lastByte - first - 8, lastByte - first))
  await (await DoubtFile.open(doubting.disk, term(1))).raise(term(1))
  const surveys = await Promise.all([damaged, doubting, intact].map(surveyOf))
  expect(surveys.map(({ inDoubt }) => inDoubt)).toEqual([true, true, false])
})
