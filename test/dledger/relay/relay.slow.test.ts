/** One voter and three standbys of one site, behind a link with a delay. */
import { expect, test } from 'vitest'
import { logIndex, nodeId, term } from '../../../src/base/brand.ts'
import { encodeDetails } from '../../../src/dledger/membership/member-details.ts'
import { encodeReference } from '../../../src/dledger/relay/append-reference.ts'
import { SimGroup, TINY } from '../../support/simulated/sim-group.ts'

async function twoSites(sizes?: typeof TINY) {
  const group = await SimGroup.start(1, 1, sizes)
  const leader = await group.leader()
  const standbys = [await group.join(), await group.join(), await group.join()] as const
  group.linkDelayMs = 50
  const add = async (): Promise<void> => {
    const learners = standbys.map(({ id }) => id)
    const common = { peer: '', client: '', folderId: '', goal: 'standby', site: 'b', replaces: 0 } as const
    const details = encodeDetails({
      highestId: nodeId(4),
      members: learners.map((id) => ({ id, ...common })),
    })
    await leader.server?.requests.changeMembers({ voters: [leader.id], learners, details })
    await group.converge()
  }
  const write = async (count: number, bytes: number): Promise<void> => {
    for (let n = 0; n < count; n++) {
      void group.propose(leader, `${n}`.padEnd(bytes, '.'))
      await group.run(25)
    }
  }
  /** Writes until all running members have the entries, and returns how many times the leader sent them. */
  const copies = async (count = 20, bytes = 20_000): Promise<number> => {
    leader.sentBytes = 0
    await write(count, bytes)
    await group.converge()
    return leader.sentBytes / (count * bytes)
  }
  return { group, leader, standbys, add, write, copies }
}

test('the log crosses the link once, also if the link is slow and a reference needs several reads', async () => {
  const { group, add, copies } = await twoSites()
  await add()
  expect(await copies()).toBeLessThan(1.1)
  group.linkBytesPerMs = 500
  group.fetchBytesMax = 1
  expect(await copies(40, 50_000)).toBeLessThan(1.1)
})

test('the neighbours keep up with a relay that takes several ticks to answer a read', async () => {
  const { group, standbys, add, write } = await twoSites()
  await add()
  const [relay, neighbour] = standbys
  const serve = present(relay.serve)
  relay.serve = async (first, bytesMax) => {
    await new Promise<void>((resolve) => group.clock.timer(100, resolve))
    return serve(first, bytesMax)
  }
  await write(80, 100)
  expect(present(relay.log).lastIndex - present(neighbour.log).lastIndex).toBeLessThan(20)
})

test('a lost relay is replaced, and later catches up from a neighbour', async () => {
  const { group, leader, standbys, add, copies } = await twoSites()
  await add()
  group.crash(standbys[0])
  expect(await copies()).toBeLessThan(1.1)
  leader.sentBytes = 0
  await group.startMember(standbys[0])
  await group.converge()
  expect(leader.sentBytes).toBeLessThan(20_000)
})

test('a standby that cannot reach the relay is served directly', async () => {
  const { group, add, copies } = await twoSites()
  await add()
  group.cut.add('4>2')
  expect(await copies()).toBeCloseTo(2, 0)
})

test('a relay whose disk hangs does not hold back its neighbours', async () => {
  const { group, leader, standbys, add, write } = await twoSites()
  await add()
  present(standbys[0].log).write = () => new Promise(() => undefined)
  await write(3, 10)
  await group.until('the neighbours have the log', () =>
    standbys.slice(1).every(({ machine }) => machine.sum === leader.machine.sum),
  )
  expect(standbys[0].machine.sum).not.toBe(leader.machine.sum)
})

test('the log of a snapshot crosses the link once', async () => {
  const { group, leader, standbys, add, write } = await twoSites(TINY)
  await write(60, 1_900)
  void group.propose(leader, 'floor 8192')
  await group.until('the log is compacted', () => present(leader.log).base.index > 0)
  await add()
  expect(standbys.map(({ statesTaken }) => statesTaken)).toEqual([1, 1, 1])
  expect(leader.sentBytes / present(leader.log).end).toBeCloseTo(1, 0)
})

test('a reference is dropped if it is malformed or the relay has entries of another term', async () => {
  const { group, leader, standbys, add, write } = await twoSites()
  await add()
  const [relay, , standby] = standbys
  group.cut.add('1>4')
  const prevIndex = present(standby.log).lastIndex
  await write(1, 10)
  await group.run(200)
  const last = logIndex(prevIndex + 1)
  const head = { term: term(1), prevIndex, prevTerm: term(1), commitIndex: prevIndex, round: 0 }
  const append = { type: 'append', ...head, first: last, last, mayOvertake: false } as const
  const reference = present(encodeReference(append, relay.id, present(leader.log)))
  expect(Buffer.from(reference).toString('hex', 0, 26)).toBe(
    ['09', '00000002', '0000000000000003', '0000000000000001', '0000004b', '05'].join(''),
  )
  for (const body of [
    reference.subarray(0, 9),
    reference.subarray(0, 30),
    reference.with(4, 0),
    reference.with(20, 2),
    reference,
  ]) {
    standby.server?.received(leader.id, body)
    await group.run(25)
    expect(present(standby.log).lastIndex).toBe(body === reference ? last : prevIndex)
  }
})

test('an entry that needs many seconds to cross the link is not mistaken for a stall', async () => {
  const { group, add, copies } = await twoSites()
  await add()
  group.linkBytesPerMs = 300
  expect(await copies(1, 2_000_000)).toBeLessThan(1.1)
})

function present<T>(value: T | null | undefined): T {
  if (value == null) throw new Error('the value is missing')
  return value
}
