import { expect, test } from 'vitest'
import { Programs } from '../../jepsen-like/cluster/programs.ts'
import { FAULTS } from '../../jepsen-like/nemesis/faults.ts'
import { leftOut } from '../../jepsen-like/nemesis/left-out.ts'

test('a fault that is not possible is told with what is missing for it', () => {
  const names = ['kill-leader', 'rolling-upgrade', 'ring', 'kill-leader+isolate-follower']
  expect(leftOut(names, FAULTS, ({ needs }) => needs === 'own members')).toEqual([
    'left out, because no earlier release is tagged or the run is secure, and --upgrade-from names none: rolling-upgrade',
    'left out, because there are neither network namespaces nor hosts: ring, kill-leader+isolate-follower',
  ])
  expect(leftOut(names, FAULTS, () => true)).toEqual([])
})

test('members run the older build until they are upgraded, and without one the newer build', () => {
  const programs = new Programs('/run', '/newer', '/older')
  expect([programs.initial, programs.newer]).toEqual(['/older/bin/dledger.cjs', '/newer/bin/dledger.cjs'])
  expect(new Programs('/run', '/newer', '').initial).toBe(programs.newer)
})
