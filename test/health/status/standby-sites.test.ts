import { expect, test } from 'vitest'
import { judgeStandby, standbySites } from '../../../src/health/status/standby-verdict.ts'
import { clientAddresses, standbyNotice } from '../../../src/routing/standby-clients.ts'
import { state, up } from '../../cli/made-up.ts'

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
  [[1_000, 1_001, 1_000], ['is 1.1 s behind']],
  [[1_000, 1_000, 1_001], ['site north is 1.1 s, above the objective of 1 s']],
])('the lags %j are judged against an objective of a second', (lags, reasons) => {
  const leader = state(1, { peers: peersOf(...lags), recoveryPointMsMax: 1_000 })
  expect(judgeStandby(LISTED, [up(2), up(3), up(4)], leader, [])).toMatchObject({
    activeSites: ['east'],
    reasons: reasons.map((reason) => expect.stringContaining(reason)),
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
