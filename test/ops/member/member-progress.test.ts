import { expect, test } from 'vitest'
import { catchUpText } from '../../../src/ops/member/member-progress.ts'
import type { ListedMember, MemberList } from '../../../src/rpc/generated/members-types.ts'

function listWith(change: Partial<ListedMember>): MemberList {
  const addresses = { id: 4, peerEndpoint: 'vm4:1', clientEndpoint: 'vm4:2' }
  const state = {
    role: 'learner',
    joining: true,
    replaces: 0,
    connected: true,
    refusal: '',
    needsState: false,
  }
  const group = {
    clusterId: 'c',
    group: 'g',
    leaderId: 1,
    term: 1,
    lastIndex: 200,
    index: 9,
    committed: true,
    nextId: 5,
  }
  return { ...group, members: [{ ...addresses, ...state, matchIndex: 50, ...change }] }
}

test('each phase of catching up has its own line', () => {
  expect(catchUpText(4, undefined)).toBe('Member 4: waiting for a leader')
  expect(catchUpText(4, listWith({}))).toBe('Member 4: replicated 50 of 200 entries (25%)')
  expect(catchUpText(4, listWith({ connected: false }))).toContain('not connected to the leader at vm4:1')
  expect(catchUpText(4, listWith({ needsState: true }))).toBe('Member 4: state transfer')
  const transfer = { doneBytes: 1e6, totalBytes: 2e6 }
  expect(catchUpText(4, listWith({ needsState: true }), transfer)).toMatch(/state transfer, .* \(50%\)$/)
  expect(catchUpText(4, listWith({ role: 'voter' }))).toContain('committing')
})
