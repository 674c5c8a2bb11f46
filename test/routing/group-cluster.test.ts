import { expect, test } from 'vitest'
import { nodeId, type NodeId } from '../../src/base/brand.ts'
import { GroupCluster } from '../../src/routing/group-cluster.ts'

/** Three members, of which this is the first; the test says who leads. */
function groupOf(): {
  cluster: GroupCluster
  abandoned: NodeId[]
  leads: (leader: 0 | 1 | 2 | 3) => void
  refuse: () => void
} {
  const abandoned: NodeId[] = []
  const log = { leading: false, role: { leader: 0 as NodeId | 0 }, refusal: null as string | null }
  const cluster = new GroupCluster(nodeId(1), log, {
    forward: () => new Promise(() => undefined),
    abandon: (to) => abandoned.push(to),
  })
  const leads = (leader: 0 | 1 | 2 | 3): void => {
    log.role = { leader: leader === 0 ? 0 : nodeId(leader) }
    cluster.changed()
  }
  const refuse = (): void => {
    log.refusal = 'it was removed'
    leads(0)
  }
  return { cluster, abandoned, leads, refuse }
}

test('calls that wait for a silent leader are given up when another one leads', () => {
  const { abandoned, leads } = groupOf()
  leads(2)
  leads(0)
  expect(abandoned).toEqual([])
  leads(3)
  expect(abandoned).toEqual([2])
  leads(1)
  expect(abandoned).toEqual([2, 3])
})

test('who waits for a leader hears of the end of one and of the next one, not of elections that nobody wins', async () => {
  const { cluster, leads } = groupOf()
  let heard = 0
  const wait = (): void => void cluster.leaderChange(new AbortController().signal).then(() => heard++)
  const after = async (leader: 0 | 2): Promise<number> => {
    leads(leader)
    await new Promise((resolve) => setImmediate(resolve))
    return heard
  }
  wait()
  expect(await after(0)).toBe(0)
  expect(await after(2)).toBe(1)
  wait()
  expect(await after(0)).toBe(2)
  wait()
  expect(await after(0)).toBe(2)
  expect(await after(2)).toBe(3)
})

test('a member that its group refuses tells who waits, and that nobody will lead there', async () => {
  const { cluster, leads, refuse } = groupOf()
  leads(2)
  const change = cluster.leaderChange(new AbortController().signal)
  refuse()
  await change
  expect(cluster.leaderPlace()).toBe('never')
})

test('calls go on waiting while the same member leads again, and none waits for oneself', () => {
  const { abandoned, leads } = groupOf()
  leads(2)
  leads(0)
  leads(2)
  leads(1)
  leads(3)
  expect(abandoned).toEqual([2])
})
