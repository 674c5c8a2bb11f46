import { expect, test } from 'vitest'
import { logIndex, nodeId } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import { nextEpoch, successorOf } from '../../../src/dledger/membership/cluster-lineage.ts'
import { forceSingleVoter } from '../../../src/dledger/membership/forced-recovery.ts'
import { type Identity, IdentityStore } from '../../../src/dledger/membership/identity-store.ts'
import { QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import { SimGroup, type SimMember } from '../../support/simulated/sim-group.ts'

const SHAPE = { segmentBytes: 1 << 25, recordBytesMax: 1 << 20, writeBytesMax: 1 << 21 }
const TEXTS = ['a', 'b', 'c']

function expected({ id }: SimMember): Parameters<typeof IdentityStore.read>[1] {
  return { clusterId: 'prod', group: 'g', memberId: id, members: [1, 2, 3].map(nodeId) }
}

/** All three members have crashed. The survivor is a follower, and its tables know none of TEXTS. */
async function lostMajority(): Promise<{ readonly group: SimGroup; readonly survivor: SimMember }> {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  const survivor = group.members.find((member) => member !== leader) as SimMember
  await IdentityStore.create(survivor.disk, expected(survivor), 'folder')
  const applied = TEXTS.map((text) => group.propose(leader, text))
  await group.run(100)
  await Promise.all(applied)
  for (const member of group.members) group.crash(member)
  for (let i = 0; i < 10; i++) await settle()
  return { group, survivor }
}

async function identityOf(member: SimMember): Promise<Identity> {
  const identity = await IdentityStore.read(member.disk, expected(member))
  if (identity === undefined) throw new Error('the member has an identity')
  return identity
}

async function recover({ clock }: SimGroup, member: SimMember): Promise<number> {
  const identity = await identityOf(member)
  const own = { id: member.id, peer: 'a:1', client: 'a:2' }
  const clusterId = successorOf(identity.clusterId, nextEpoch([identity.clusterId], 0, '00000000'))
  const parts = { disk: member.disk, clock, logger: new QuietLogger(), shape: SHAPE }
  return forceSingleVoter({ ...parts, identity, clusterId, own, appliedIndex: logIndex(0) })
}

test('a recovered survivor leads alone with its whole log, and no old id is given again', async () => {
  const { group, survivor } = await lostMajority()
  expect(await recover(group, survivor)).toBe(4)
  expect((await identityOf(survivor)).clusterId).toBe('prod.r1-00000000')
  await group.startMember(survivor)
  expect((await identityOf(survivor)).foundedAt).toBe((survivor.log?.configurations.at(-1)?.index ?? 0) - 1)
  expect(await group.leader()).toBe(survivor)
  expect(survivor.machine.texts).toEqual(TEXTS)
  expect(survivor.known.highestId).toBe(3)
})

test('a power failure at any operation never leaves a sole voter in the old cluster, and a second run finishes', async () => {
  const { group, survivor } = await lostMajority()
  const [disk, kv] = [survivor.disk, survivor.kv]
  const outcomes = new Set<string>()
  for (let crashAt = 0, isDone = false; !isDone; crashAt++) {
    Object.assign(survivor, { disk: disk.copy(), kv: kv.durable() })
    let operations = 0
    survivor.disk.hook = () => {
      if (operations++ === crashAt) survivor.disk.cutPower()
    }
    await recover(group, survivor).catch(() => undefined)
    isDone = operations <= crashAt
    survivor.disk.crash(new Prng(crashAt))
    survivor.disk = survivor.disk.copy()
    const isFenced = (await identityOf(survivor)).clusterId !== 'prod'
    await group.startMember(survivor)
    const isAlone = survivor.known.members.length === 1
    outcomes.add(`fenced ${isFenced}, alone ${isAlone}`)
    if (!isAlone) {
      await survivor.server?.close()
      await recover(group, survivor)
      await group.startMember(survivor)
    }
    await group.leader()
    expect(survivor.machine.texts).toEqual(TEXTS)
    await survivor.server?.close()
  }
  expect([...outcomes]).toEqual([
    'fenced false, alone false',
    'fenced true, alone false',
    'fenced true, alone true',
  ])
})
