import { expect, test } from 'vitest'
import { topologyOf, transferTargets } from '../../../../../src/console/browser/pages/raft/topology.ts'
import { groupOf, type Scene } from './fixtures.ts'

const anomalies = (scene: Scene) => topologyOf(groupOf(scene)).anomalies
const roles = (scene: Scene) => topologyOf(groupOf(scene)).nodes.map(({ role }) => role)
const targets = (scene: Scene) => transferTargets(topologyOf(groupOf(scene))).map(({ id }) => id)

test.each([1, 2, 3, 7])('a healthy group of %i has no anomaly', (count) => {
  expect(anomalies({ count })).toEqual([])
})

test('a link that fails in one direction is reported in that direction', () => {
  expect(anomalies({ count: 3, down: ['3>2'] })).toEqual([{ type: 'oneWay', from: 3, to: 2 }])
  expect(anomalies({ count: 3, down: ['2>3'] })).toEqual([{ type: 'oneWay', from: 2, to: 3 }])
})

test('a cut between two members that reach a third is not a partition', () => {
  expect(anomalies({ count: 3, down: ['2>3', '3>2'] })).toEqual([{ type: 'cut', from: 2, to: 3 }])
})

test('a partition is reported once, with its sides', () => {
  const down = ['1>2', '2>1', '2>3', '3>2']
  expect(anomalies({ count: 3, down })).toEqual([{ type: 'partition', sides: [[1, 3], [2]] }])
})

test('a member that does not answer may be stopped, so it is no side of a partition', () => {
  expect(anomalies({ count: 3, silent: [3], down: ['1>3', '2>3'] })).toEqual([{ type: 'lost', ids: [3] }])
})

test('a silent member is not lost while a peer is connected to it', () => {
  expect(anomalies({ count: 3, silent: [3], down: ['2>3'] })).toEqual([{ type: 'cut', from: 2, to: 3 }])
})

test('a group in which nobody answers has no known link', () => {
  const { pairs, anomalies } = topologyOf(groupOf({ count: 2, silent: [1, 2], leaderId: 0 }))
  expect(pairs).toEqual([{ a: 1, b: 2, forward: 'unknown', backward: 'unknown' }])
  expect(anomalies).toEqual([])
})

test('of two leaders, the one of the older term is stale', () => {
  const scene = { count: 3, leaderId: 2, views: { 1: { role: 'leader', leaderId: 1, term: 1 } } }
  expect(roles(scene)).toEqual(['staleLeader', 'leader', 'follower'])
  const views = [
    { leaderId: 2, term: 2, ids: [2, 3] },
    { leaderId: 1, term: 1, ids: [1] },
  ]
  expect(anomalies(scene)).toEqual([{ type: 'disagreement', views }])
})

test('members that know no leader agree, whatever their terms', () => {
  expect(anomalies({ count: 3, leaderId: 0, views: { 2: { role: 'candidate', term: 3 } } })).toEqual([])
})

test('learners and joint configurations come from the newest configuration', () => {
  const scene: Scene = {
    count: 4,
    roles: { 3: 'leaving', 4: 'learner' },
    views: { 2: { members: [], commitIndex: 5 } },
  }
  expect(roles(scene)).toEqual(['leader', 'follower', 'follower', 'learner'])
  expect(anomalies(scene)).toEqual([{ type: 'joint', leaving: [3] }])
})

test('the match index is known from the leader only', () => {
  const matches = (scene: Scene) => topologyOf(groupOf(scene)).nodes.map(({ matchIndex }) => matchIndex)
  expect(matches({ count: 3, silent: [3] })).toEqual([100, 92, 93])
  const peers = [{ id: 2, connected: false, refusal: '', matchIndex: 0 }]
  expect(matches({ count: 2, views: { 1: { peers } } })).toEqual([100, undefined])
  expect(matches({ count: 2, leaderId: 0 })).toEqual([undefined, undefined])
})

test('a member that is cut off does not claim to have no lag', () => {
  const lags = (scene: Scene) => topologyOf(groupOf(scene)).nodes.map(({ lag }) => lag)
  expect(lags({ count: 3, leaderId: 0, silent: [2, 3] })).toEqual([undefined, undefined, undefined])
  expect(lags({ count: 3, silent: [3] })).toEqual([0, 0, undefined])
})

test('leadership is offered only to voters with working links to the leader', () => {
  expect(targets({ count: 6, down: ['5>1'], roles: { 3: 'leaving', 4: 'learner' } })).toEqual([2, 6])
  expect(targets({ count: 3, leaderId: 0 })).toEqual([])
  expect(targets({ count: 1 })).toEqual([])
})
