import { expect, test } from 'vitest'
import { Programs } from '../../../../jepsen-like/cluster/programs.ts'
import { FAULTS } from '../../../../jepsen-like/nemesis/faults.ts'
import { checkLeftOut, leftOut, notInjected } from '../../../../jepsen-like/nemesis/left-out.ts'

test('a fault that is not possible is told with what is missing for it', () => {
  const names = ['kill-leader', 'rolling-upgrade', 'ring', 'kill-leader+isolate-follower']
  expect(leftOut(names, FAULTS, ({ needs }) => needs === 'own members')).toEqual([
    'left out, because git lacks the last release, or the run has --secure, --nodes, mqtt or jms: rolling-upgrade',
    'left out, because there are neither network namespaces nor hosts: ring, kill-leader+isolate-follower',
  ])
  expect(leftOut(names, FAULTS, () => true)).toEqual([])
})

test('members run the older build until they are upgraded, and without one the newer build', () => {
  const programs = new Programs('/run', '/newer', '/older')
  expect([programs.initial, programs.newer]).toEqual(['/older/bin/dledger.cjs', '/newer/bin/dledger.cjs'])
  expect(new Programs('/run', '/newer', '').initial).toBe(programs.newer)
})

test('a fault that was never injected is reported, and a run that requires it does not pass', () => {
  const missing = notInjected(['ring', 'kill-leader+isolate-follower'], [{ fault: 'kill-leader' }])
  expect(missing).toEqual(['not injected before the run ended: ring, isolate-follower'])
  expect(checkLeftOut(missing, true).verdict).toBe('unknown')
  expect(checkLeftOut(missing, false)).toMatchObject({ verdict: true, details: missing })
  expect(checkLeftOut(notInjected(['ring'], [{ fault: 'ring' }]), true).verdict).toBe(true)
})
