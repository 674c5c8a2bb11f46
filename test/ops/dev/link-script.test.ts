import { expect, test } from 'vitest'
import type { ClusterState } from '../../../src/ops/dev/control.ts'
import { parseFaults, scriptLines } from '../../../src/ops/dev/link-script.ts'

const STATE: ClusterState = {
  members: [1, 2, 3, 4].map((member) => ({
    member,
    group: member <= 2 ? 'broker-0' : 'broker-1',
    endpoint: `[::1]:${member}`,
    state: 'running',
    leads: member % 2 === 0,
  })),
  faults: [],
}

test('ids and the leader are those of the chosen broker group', () => {
  expect(scriptLines(STATE, 'broker-1')).toEqual([
    'host ::1:1 -',
    'host ::1:2 -',
    'host ::1:3 [::1]:3',
    'host ::1:4 [::1]:4',
    'told 1 ::1:3',
    'told 2 ::1:4',
    'told leader ::1:4',
    'report No link has a fault.',
  ])
  expect(() => scriptLines(STATE, 'other')).toThrow('no broker group "other"')
})

test('the lines of a script become cuts and delays', () => {
  expect(parseFaults('::1:4 ::1:1\n::1:1 ::1:2 0.5 3\n', STATE)).toEqual([
    { from: 4, to: 1, isCut: true },
    { from: 1, to: 2, delayMs: 0.5, jitterMs: 3 },
  ])
})

test('a fault on a single member names the option that adds members', () => {
  expect(() => parseFaults('', { ...STATE, members: STATE.members.slice(0, 1) })).toThrow('--nodes 3')
})

test.each([
  ['', 'affects no link'],
  ['::1:1 ::1:2 600001 0', 'from 0 to 600000'],
  ['::1:1 ::1:2 1 1.2.3', "'1.2.3' is not a number"],
])('the faults %j are refused', (text, reason) => {
  expect(() => parseFaults(text, STATE)).toThrow(reason)
})
