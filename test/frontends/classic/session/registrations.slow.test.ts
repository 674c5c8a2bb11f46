import { expect, test } from 'vitest'
import { Registrations } from '../../../../src/frontends/classic/session/registrations.ts'
import { World } from '../../../auth/support/world.ts'

test('one user leaves room for the registrations of others, and regains what it closes', () => {
  const world = new World()
  const registrations = new Registrations({ memberId: 1, clock: world.clock, access: world.control })
  const closers: (() => void)[] = []
  const subscriptionDataSet = [{ topic: 't', subString: 'x'.repeat(1_000_000) }]
  const register = (user: string): void => {
    world.put(user)
    const connection = { onClose: (close: () => void) => closers.push(close) }
    registrations.heartbeat(
      { connection, principal: world.control.principalOf(user, '127.0.0.1') },
      { language: 'JAVA', version: 1 },
      { clientID: 'c', producerDataSet: [], consumerDataSet: [{ groupName: 'g', subscriptionDataSet }] },
    )
  }
  for (let count = 0; count < 31; count++) register('a')
  expect(() => register('a')).toThrow('share')
  register('b')
  for (const close of closers.slice(0, 2)) close()
  register('a')
})
