import { expect, test } from 'vitest'
import { type ReadinessFacts, unreadyReason } from '../../src/routing/readiness.ts'

const facts: ReadinessFacts = {
  place: 'nobody',
  refusal: null,
  isMember: true,
  isReceivingSnapshot: false,
  hasOutdatedUsers: false,
  unreachable: [{ id: 2, peer: 'vm2:1' }],
}

test('a member that leads or knows the leader is ready, even with a peer down', () => {
  expect(unreadyReason({ ...facts, place: 'here' })).toBeUndefined()
  expect(unreadyReason({ ...facts, place: 'elsewhere' })).toBeUndefined()
})

test('any other member names the cause', () => {
  expect(unreadyReason(facts)).toBe('no leader is ready; cannot reach member 2 at vm2:1')
  expect(unreadyReason({ ...facts, place: 'elsewhere', isReceivingSnapshot: true })).toContain(
    'state transfer',
  )
  expect(unreadyReason({ ...facts, isMember: false })).toContain('member add')
  expect(unreadyReason({ ...facts, place: 'never', refusal: 'it was removed' })).toContain('it was removed')
})

test('a member that holds calls back for its outdated users is not ready', () => {
  expect(unreadyReason({ ...facts, place: 'elsewhere', hasOutdatedUsers: true })).toContain('catching up')
})
