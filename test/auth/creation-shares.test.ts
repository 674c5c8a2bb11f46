import { expect, test } from 'vitest'
import { onTopic } from '../../src/auth/permission.ts'
import { World } from './support/world.ts'

test('automatic creation leaves room for other users, and resumes after deletions', () => {
  const world = new World()
  const { control, catalog, clock } = world
  const mayCreate = (user: string): boolean =>
    control.mayAutoCreate(control.principalOf(user, '127.0.0.1'), onTopic(`${user}%new`, 'Create'))
  for (const user of ['a', 'b']) world.put(user, [`Create Namespace:${user}`])
  while (mayCreate('a') && catalog.length < 34) catalog.push({ name: `a%${catalog.length}` })
  expect([catalog.length, mayCreate('b')]).toEqual([32, true])
  for (const topic of catalog) topic.name = topic.name.replace('a', 'b')
  clock.advance(10_000)
  expect([mayCreate('a'), mayCreate('b')]).toEqual([true, false])
})
