import { expect, test } from 'vitest'
import { majorityFaults } from '../../../src/ops/revoke/revocation-checks.ts'

const HOSTS = ['a', 'b', 'c', 'd']

/** The faults of revoking `host` in a group in which only `a` answers, and `d` has the given role. */
function faultsOf(host: string, role: string): string[] {
  const listed = HOSTS.map((name, at) => ({ id: at + 1, role: name === 'd' ? role : 'voter' }))
  const status = { id: 1, role: 'follower', term: 1, commitIndex: 1, leaderId: 0, members: listed, peers: [] }
  const members = HOSTS.map((name, at) => ({
    id: at + 1,
    endpoint: `${name}:8081`,
    status: name === 'a' ? status : undefined,
  }))
  const sets = [{ hosts: HOSTS, groups: [{ name: 'g' }] }]
  return majorityFaults(sets, [{ group: 'g', members }], { all: [host], fresh: [host] })
}

test('a group without a majority prevents the revocation of a voter, but not of a learner', () => {
  expect(faultsOf('d', 'voter')).toEqual([expect.stringContaining('g needs 3 of its 4 voters')])
  expect(faultsOf('d', 'learner')).toEqual([])
})
