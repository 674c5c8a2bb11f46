import { expect, test } from 'vitest'
import { LeaderPriorities } from '../../src/member/leader-priorities.ts'

test('a replacement inherits the priority of its address, but not that of the former id', () => {
  const priorities = new LeaderPriorities({ 'a:1': 2, 2: 1, 'c:1': 7, 3: 5 })
  const { byId } = priorities
  const members = (...ids: number[]) => ids.map((id, at) => ({ id, peer: `${'abc'[at]}:1` }))
  priorities.follow(members(1, 2, 3))
  expect(Object.fromEntries(byId)).toEqual({ 1: 2, 2: 1, 3: 5 })
  priorities.follow(members(4, 5, 6))
  expect(Object.fromEntries(byId)).toEqual({ 4: 2, 5: 0, 6: 7 })
})
