import { expect, test } from 'vitest'
import { judgeGroup } from '../../../../src/health/status/verdict/status-verdict.ts'
import { obstacleTo } from '../../../../src/ops/clients/status-wait.ts'
import { down, state, up } from '../../../cli/made-up.ts'

const LISTED = state(1).members.map((one) =>
  one.id === 1 ? { ...one, site: 'east' } : { ...one, site: 'west', role: 'learner', standby: true },
)
const member = (id: number, changes = {}) =>
  up(id, { members: LISTED, recoveryPointMsMax: 5_000, ...changes })
const leader = (...peers: object[]) =>
  member(1, { peers: state(1).peers.map((peer, at) => ({ ...peer, behindMs: 0, ...peers[at] })) })
const judge = (...members: ReturnType<typeof up>[]) => judgeGroup({ group: 'broker-0', members })

test('a site is as far behind as its best member, and a lag in entries does not count', () => {
  const group = judge(leader({ behindMs: 900 }, { behindMs: 300 }), member(2, { appliedIndex: 1 }), member(3))
  expect(group).toMatchObject({
    verdict: 'healthy',
    standby: { verdict: 'healthy', activeSites: ['east'], sites: [{ name: 'west', recoveryPointMs: 300 }] },
  })
})

test.each([
  ['does not answer', leader({ connected: false }), down(2)],
  ['expired', leader({ connected: false, tlsError: 'expired' }), member(2)],
  ['another cluster', leader({ connected: false, refusal: 'another cluster' }), down(2)],
  ['nearly full', leader(), member(2, { problems: ['the disk is nearly full'] })],
  ['damaged', leader(), member(2, { digests: [{ index: 2_060, digest: 'ff' }] })],
  ['6 s behind', leader({ behindMs: 6_000 }), member(2, { formatLevel: 1 })],
  ['above the objective', leader({ behindMs: 6_000 }, { behindMs: 7_000 }), member(2)],
  ['unknown', leader({ behindMs: undefined }, { behindMs: undefined }), member(2)],
])('"%s" degrades the standby and not the group', (reason, first, second) => {
  const group = judge(first, second, member(3))
  expect(obstacleTo('healthy', [group])).toBeUndefined()
  expect(group.standby?.verdict).toBe('degraded')
  expect(group.standby?.reasons.join()).toContain(reason)
})

test('when only standbys answer, status names the failover and how far their log goes', () => {
  const group = judge(down(1), member(2, { leaderId: 0 }), member(3, { leaderId: 0 }))
  expect(group.verdict).toBe('no leader')
  expect(group.advice[0]).toContain('site failover')
  expect(group.standby?.reasons).toEqual([expect.stringContaining('up to 2023-11-14')])
})
