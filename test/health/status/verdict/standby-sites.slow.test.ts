import { expect, test } from 'vitest'
import {
  judgeStandby,
  recoveryFindings,
  standbySites,
} from '../../../../src/health/status/verdict/standby-verdict.ts'
import { clientAddresses, standbyNotice } from '../../../../src/routing/standby-clients.ts'
import { state, up } from '../../../cli/made-up.ts'

const LISTED = [
  { id: 1, role: 'voter', site: 'east' },
  ...['west', 'west', 'north'].map((site, at) => ({
    id: at + 2,
    role: 'learner',
    standby: true,
    goal: 'standby',
    site,
  })),
]
const peersOf = (...lags: number[]) => lags.map((behindMs, at) => ({ id: at + 2, behindMs }))

test('each site is as far behind as its own most advanced member, if one is known', () => {
  expect(standbySites(LISTED, peersOf(900, 700))).toEqual([
    { name: 'west', memberIds: [2, 3], recoveryPointMs: 700 },
    { name: 'north', memberIds: [4] },
  ])
})

test.each([
  [[1_000, 1_000, 1_000], []],
  [[1_000, 1_001, 1_000], [{ code: 'standby-behind', behindMs: 1_001 }]],
  [[1_000, 1_000, 1_001], [{ code: 'site-behind', site: 'north' }]],
])('the lags %j are judged against an objective of a second', (lags, findings) => {
  const leader = state(1, { peers: peersOf(...lags), recoveryPointMsMax: 1_000 })
  expect(recoveryFindings(LISTED, [up(2), up(3), up(4)], leader)).toMatchObject(findings)
})

test('without a leader, the standbys supply the objective and the time of their newest entry', () => {
  const standbys = [
    up(2, { logTimeMs: 5, recoveryPointMsMax: 9 }),
    up(3, { logTimeMs: 7 }),
    up(4, { logTimeMs: 1 }),
  ]
  expect(recoveryFindings(LISTED, standbys, undefined)).toMatchObject([{ logTimeMs: 7 }, { logTimeMs: 1 }])
  expect(judgeStandby(LISTED, standbys, undefined, [])).toMatchObject({
    activeSites: ['east'],
    objectiveMs: 9,
  })
})

test('only a standby directs its clients to the site of the voters, and routes leave it out', () => {
  const members = LISTED.toReversed()
  expect([standbyNotice(members, 1), standbyNotice(members, 2)]).toEqual([
    undefined,
    'this member is a standby: connect to site east',
  ])
  expect(clientAddresses(LISTED).map(({ isActive }) => isActive)).toEqual([true, false, false, false])
})
