import { expect, test } from 'vitest'
import { ClusterChanges } from '../../src/broker/groups/cluster-changes.ts'
import { groupOf } from '../routing/groups/links-world.ts'

test('the record of a successor cannot follow a removal into the log', async () => {
  let proposals = 0
  const changes = new ClusterChanges({
    propose: async () => {
      proposals++
      return { reply: { type: 'done' } } as never
    },
  })
  const removal = changes.forgetGroup('b')
  await expect(changes.replaceGroup(groupOf('b', 1), 'a')).rejects.toMatchObject({ code: 'BUSY' })
  await removal
  expect(proposals).toBe(1)
  await changes.replaceGroup(groupOf('c', 1), 'a')
  expect(proposals).toBe(2)
})
