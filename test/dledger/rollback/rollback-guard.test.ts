import { expect, test, vi } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { IdentityStore } from '../../../src/dledger/membership/identity-store.ts'
import { RollbackGuard } from '../../../src/dledger/rollback/rollback-guard.ts'
import { solo } from '../../raft/solo.ts'
import { openLog } from '../../support/simulated/log-harness.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

test('a greeting in a new VM generation raises a doubt, unless the guard is closed', async () => {
  const disk = new SimDisk()
  const identity = await IdentityStore.create(
    disk,
    { clusterId: 'c', group: 'a', memberId: nodeId(1), members: [] },
    'f',
  )
  const doubt = vi.fn()
  let generation = 0
  const guard = await RollbackGuard.open({
    storage: { disk, identity, log: await openLog(disk, { create: true }) },
    raft: solo().raft,
    server: { doubt, watchHistory() {} },
    link: { witnesses: () => [] },
    generation: async () => `${generation++}`,
    clock: new ManualClock(),
    logger: new QuietLogger(),
    failed: (error) => expect.unreachable(String(error)),
  })
  await guard.start()
  await guard.heard(nodeId(2), undefined, true)
  expect(doubt).toHaveBeenCalledOnce()
  await guard.close()
  await guard.heard(nodeId(2), undefined, true)
  expect(doubt).toHaveBeenCalledOnce()
})
