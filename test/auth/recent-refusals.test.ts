import { expect, test } from 'vitest'
import { onEvery, onGroup } from '../../src/auth/permission.ts'
import { AccessRefusal } from '../../src/auth/refusal.ts'
import { BrokerError, type ErrorCode } from '../../src/base/errors.ts'
import { World } from './support/world.ts'

function fail({ control }: World, name: string, code: ErrorCode, text = 'no'): void {
  control.audit.failed(
    { address: '10.0.0.1', method: 'm' },
    'ann',
    { type: 'Group', name },
    new BrokerError(code, text),
  )
}

test('a lasting error is audited once however often it is retried, and is forgotten after a minute', () => {
  const world = new World()
  for (const code of ['GROUP_NOT_FOUND', 'GROUP_NOT_FOUND', 'NO_LEADER'] as const) fail(world, 'g', code)
  expect(world.records).toMatchObject([
    { phrase: 'request refused', user: 'ann', resource: 'Group:g', result: 'GROUP_NOT_FOUND' },
  ])
  expect(world.control.audit.recent.of('g')).toMatchObject([{ code: 'GROUP_NOT_FOUND' }])
  world.clock.advance(60_000)
  expect(world.control.audit.recent.of('g')).toEqual([])
})

test('the groups, their reasons and the records are bounded', () => {
  const world = new World()
  for (let n = 0; n <= 1_000; n++) fail(world, `g${n}`, 'FORBIDDEN')
  for (let n = 0; n < 9; n++) fail(world, 'g1', 'FORBIDDEN', `reason ${n}`)
  expect(['g0', 'g1', 'g2'].map((name) => world.control.audit.recent.of(name).length)).toEqual([0, 4, 1])
  expect(world.records).toHaveLength(100)
})

test('a refusal is not attributed to a group by a permission on every group', () => {
  const world = new World()
  world.put('ann')
  const ann = world.control.principalOf('ann', '10.0.0.1')
  if (ann instanceof AccessRefusal) throw new Error(ann.message)
  expect(world.control.authorize(ann, [onEvery('Group', 'Sub'), onGroup('g', 'Sub')])?.groups).toEqual(['g'])
})
