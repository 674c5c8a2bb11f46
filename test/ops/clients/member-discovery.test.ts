/** Which members a command contacts, and in which order. */
import { once } from 'node:events'
import { expect, test } from 'vitest'
import { membersOf, type Probe, responsiveFirst } from '../../../src/ops/clients/member-discovery.ts'
import type { BrokerGroup } from '../../../src/rpc/generated/namesrv-types.ts'
import { steppedClock } from '../../support/simulated/stepped-clock.ts'

/** An address names its own behavior. */
const probe: Probe = async (address, signal) => {
  if (address === 'serving' || address === 'leaderless') return address
  if (address === 'dropped') await once(signal, 'abort')
  return 'silent'
}

test('a member that serves goes before one that drops packets or has no leader', async () => {
  const ordered = await responsiveFirst(['dropped', 'leaderless', 'serving'], 60, probe, steppedClock)
  expect(ordered).toEqual(['serving', 'leaderless', 'dropped'])
})

test('the order is kept when no member answers', async () => {
  const ordered = responsiveFirst(['dropped', 'refused'], 20, probe, steppedClock)
  expect(await ordered).toEqual(['dropped', 'refused'])
})

function listed(group: string, host: string, silentMs: number): BrokerGroup {
  const members = [1, 2].map((id) => ({ id, clientEndpoint: `${host}:${id}`, peerEndpoint: '' }))
  const liveness = [{ memberId: 1, silentMs, version: '' }]
  return { group, members, liveness, leaderId: 2, term: 1, topicCount: 0, clusterId: host, cluster: '' }
}

test('of two clusters with one group name, the live one is used, with its leader first', () => {
  expect(membersOf([listed('g', 'old', 90_000), listed('g', 'new', 10)], undefined)).toEqual([
    'new:2',
    'new:1',
  ])
})

test('one of several groups must be named', () => {
  const groups = [listed('g', 'a', 0), listed('h', 'b', 0)]
  expect(membersOf(groups, 'h')).toEqual(['b:2', 'b:1'])
  expect(() => membersOf(groups, undefined)).toThrow('g, h: choose one with --broker-group')
  expect(() => membersOf(groups, 'i')).toThrow('no broker group "i" is registered, only g, h')
})
