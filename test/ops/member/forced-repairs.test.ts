/** A forced repair changes nothing without consent. */
import { expect, test } from 'vitest'
import { term } from '../../../src/base/brand.ts'
import { MetaStore } from '../../../src/dledger/log/files/meta-store.ts'
import { DoubtFile, readDoubt } from '../../../src/dledger/repair/doubt-file.ts'
import { clearDoubt } from '../../../src/ops/member/forced-repairs.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

test('a doubt is cleared only with consent, and only once', async () => {
  const [disk, logger] = [new SimDisk(), new QuietLogger()]
  await (await MetaStore.open(disk, { create: true }, logger)).close()
  await (await DoubtFile.open(disk, term(0))).raise(term(5))
  const [member, plan] = [
    { config: { id: 2 }, identity: { clusterId: 'c1' }, disk, logger },
    { id: 2, doubtTerm: 5 },
  ]
  expect(await clearDoubt(member, () => false)).toEqual({ plan, isDone: false })
  expect(await readDoubt(disk, logger)).toBe(5)
  expect(await clearDoubt(member, () => true)).toEqual({ plan, isDone: true })
  await expect(clearDoubt(member, () => true)).rejects.toThrow('member 2 is not in doubt')
})
