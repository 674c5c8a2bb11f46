/** Compaction and the handover of a full leader, in a group of three members. */
import { expect, test } from 'vitest'
import { queueOffset } from '../../../src/base/brand.ts'
import { MESSAGE_TYPE_NORMAL } from '../../../src/broker/machine/catalog/topics.ts'
import { message } from '../../support/simulated/sim-broker.ts'
import { Trace } from '../shared/trace.ts'
import { Cluster } from './member/cluster.ts'
import { initialFrames } from './member/initial-state.ts'
import type { Service, ServiceMember } from './member/member.ts'
import { drawServiceSettings, LOG_SHAPE, SERVICE_FAULTS, type ServiceSettings } from './settings.ts'

const KEPT = 50
const WAITING = { ignoreLagging: false }
const IGNORING = { ignoreLagging: true }

async function simulate(
  settings: Partial<ServiceSettings>,
  scenario: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const retention = { hours: 72, bytes: undefined, awayBytes: 2 ** 30 }
  const cluster = new Cluster(
    { ...drawServiceSettings(1, SERVICE_FAULTS), retention, ...settings },
    new Trace(0),
  )
  const progress = { isDone: false }
  const run = async (): Promise<void> => {
    await cluster.restore(initialFrames(cluster.settings))
    for (const member of cluster.members) member.start()
    await cluster.until('all members run', 60_000, () => cluster.members.every(({ isUp }) => isUp))
    await scenario(cluster)
    progress.isDone = true
  }
  cluster.spawn(run())
  while (!progress.isDone) await cluster.scheduler.runTo(cluster.scheduler.now + 100_000)
}

async function leaderOf(cluster: Cluster): Promise<ServiceMember> {
  await cluster.until('one member leads', 60_000, () => cluster.leaders.length === 1)
  return cluster.leaders[0] ?? expect.fail('one member leads')
}

function serviceOf({ service }: ServiceMember): Service {
  return service ?? expect.fail('the member runs')
}

/** Stores the messages of the topic `kept`, and then three segments of a topic that it purges. */
async function populate({ admin, broker }: Service): Promise<void> {
  const send = (topic: string, first: number, count: number): Promise<unknown> => {
    const bodies = Array.from({ length: count }, (_, at) => String(first + at).padEnd(100, '.'))
    return Promise.all(
      bodies.map((body) => broker.operations.send(message(topic, body, '', broker.storeTime()))),
    )
  }
  for (const name of ['kept', 'noisy']) await admin.createTopic(name, MESSAGE_TYPE_NORMAL, 1)
  await send('kept', 0, KEPT)
  const end = broker.log.retained.span.end + 3 * LOG_SHAPE.segmentBytes
  for (let first = 0; broker.log.retained.span.end < end; first += 200) await send('noisy', first, 200)
  await broker.retention.purge.run('noisy')
}

/** Runs a whole compaction, and returns the new start of the log. */
async function compact({ broker }: Service, request: typeof WAITING): Promise<number> {
  const { compaction } = broker.retention
  const { floor, target } = await compaction.plan(request)
  expect(target - floor).toBe(3 * LOG_SHAPE.segmentBytes)
  while ((await compaction.step({ ...request, target })) < target);
  return target
}

async function expectKept(cluster: Cluster, member: ServiceMember, start: number): Promise<void> {
  await cluster.until('the log starts at the target', 60_000, () => {
    const broker = member.service?.broker
    return broker?.log.retained.span.start === start && broker.machine.floors.position === start
  })
  const { machine, reader } = serviceOf(member).broker
  const [queue = 0] = machine.topic('kept')?.queues ?? []
  for (let offset = 0; offset < KEPT; offset++) {
    const pointer = await reader.readablePointer(queue, queueOffset(offset))
    const stored = await reader.message(pointer ?? expect.fail('the message is readable'))
    expect(Buffer.from(stored).toString()).toContain(String(offset).padEnd(100, '.'))
  }
  expect([machine.compactedTo, machine.faults()]).toEqual([start, []])
}

test('a member that a compaction ignored gets the moved messages by a state transfer, and keeps them as leader', () =>
  simulate({}, async (cluster) => {
    const leader = await leaderOf(cluster)
    const absent = cluster.members.find((member) => member !== leader) ?? expect.fail('there is a follower')
    absent.stop(false)
    const service = serviceOf(leader)
    await populate(service)
    const plan = await service.broker.retention.compaction.plan(WAITING)
    expect(plan).toMatchObject({ target: plan.floor, limit: 'laggingMember' })
    const start = await compact(service, IGNORING)
    absent.start()
    await expectKept(cluster, absent, start)
    await cluster.sleep(2_000)
    await leader.server.handOver(new AbortController().signal, absent.id)
    await cluster.sleep(30_000)
    expect(await leaderOf(cluster)).toBe(absent)
    await expectKept(cluster, absent, start)
  }))

/** Returns a follower whose disk has filled after the first of two runs of noise. */
async function withFullFollower(cluster: Cluster, leader: ServiceMember): Promise<ServiceMember> {
  const full = cluster.members.find((member) => member !== leader) ?? expect.fail('there is a follower')
  await makeNoise(serviceOf(leader), 6)
  await cluster.sleep(1_000)
  leaveFree(cluster, full, 100_000)
  await cluster.sleep(3_000)
  await makeNoise(serviceOf(leader), 2)
  return full
}

/** The fault lasts for the rest of the test. */
function leaveFree(cluster: Cluster, member: ServiceMember, bytes: number): void {
  member.resizeDisk(member.directory.disk.usedBytes + bytes)
  cluster.spawn(cluster.during('full disk', () => new Promise(() => undefined)))
}

async function makeNoise({ broker }: Service, segments: number): Promise<void> {
  const { retained } = broker.log
  const end = retained.span.end + segments * LOG_SHAPE.segmentBytes
  while (retained.span.end < end)
    await broker.operations.send(
      message('noisy', String(retained.span.end).padEnd(20_000), '', broker.storeTime()),
    )
  await broker.retention.purge.run('noisy')
}

test.each([WAITING, IGNORING])(
  'a full follower frees its disk and catches up after a compaction with %o',
  (request) =>
    simulate({}, async (cluster) => {
      const leader = await leaderOf(cluster)
      await populate(serviceOf(leader))
      const full = await withFullFollower(cluster, leader)
      const { compaction } = serviceOf(leader).broker.retention
      const { target } = await compaction.plan(request)
      while ((await compaction.step({ ...request, target })) < target);
      await expectKept(cluster, full, target)
      await cluster.sleep(1_000)
      await (await full.server.snapshots.freeze()).release()
    }),
)

test('a follower that deleted segments ahead of its state restarts, and is no source of a backup', () =>
  simulate({}, async (cluster) => {
    const leader = await leaderOf(cluster)
    await populate(serviceOf(leader))
    const full = await withFullFollower(cluster, leader)
    const { groupSpace, retention } = serviceOf(leader).broker
    groupSpace.spares = (peer) => peer === full.id
    const { target } = await retention.compaction.plan(WAITING)
    const start = await retention.compaction.step({ ...WAITING, target })
    await cluster.until('it has deleted', 60_000, () => full.server.retained.span.start === start)
    const { lastIndex } = full.server.status
    full.stop(true)
    full.start()
    await cluster.sleep(3_000)
    expect(full.server.status).toMatchObject({ lastIndex, doubtTerm: null })
    await expect(full.server.snapshots.freeze()).rejects.toThrow('lacks messages')
  }))

test('a follower without room for a snapshot does not keep the leader from deleting segments', () =>
  simulate({}, async (cluster) => {
    const leader = await leaderOf(cluster)
    const full = cluster.members.find((member) => member !== leader) ?? expect.fail('there is a follower')
    await cluster.sleep(1_000)
    leaveFree(cluster, full, 1_000)
    await cluster.sleep(3_000)
    await populate(serviceOf(leader))
    const { compaction } = serviceOf(leader).broker.retention
    const { target } = await compaction.plan(IGNORING)
    while ((await compaction.step({ ...IGNORING, target })) < target) await cluster.sleep(3_000)
    expect(leader.server.retained.span.start).toBe(target)
  }))

test('a compaction whose leader dies waits for that member with a retryable error, and then goes on', () =>
  simulate({}, async (cluster) => {
    const first = await leaderOf(cluster)
    await populate(serviceOf(first))
    await cluster.sleep(1_000)
    const { floor, target } = await serviceOf(first).broker.retention.compaction.plan(WAITING)
    await serviceOf(first).broker.retention.compaction.step({ ...WAITING, target })
    first.stop(true)
    const { compaction } = serviceOf(await leaderOf(cluster)).broker.retention
    await expect(compaction.step({ ...WAITING, target })).rejects.toMatchObject({ code: 'BUSY' })
    first.start()
    await cluster.sleep(5_000)
    while ((await compaction.step({ ...WAITING, target })) < target);
    expect(target - floor).toBe(3 * LOG_SHAPE.segmentBytes)
    for (const member of cluster.members) await expectKept(cluster, member, target)
  }))
