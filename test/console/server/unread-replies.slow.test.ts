import { connect } from 'node:net'
import { expect, test } from 'vitest'
import { STALLED_MS } from '../../../src/rpc/limits/byte-budget.ts'
import { until } from '../../support/simulated/stepped-clock.ts'
import { ConsoleWorld } from './support/console-world.ts'

const MIB = 1024 * 1024
const REQUEST =
  'POST /api/rpc/dledger.v1.Admin/ListTopics HTTP/1.1\r\nHost: 127.0.0.1\r\nx-dledger-console: 1\r\nContent-Length: 2\r\n\r\n{}'

test.each(['is evicted', 'disconnects'])('unread replies are charged until their client %s', async (end) => {
  const world = await ConsoleWorld.start('off')
  const { budget } = world
  world.handle = async () => ({ topics: [{ name: 'x'.repeat(8 * MIB) }] })
  budget.overdraw(36 * MIB)
  const stalled = connect(world.port, '127.0.0.1').on('error', () => undefined)
  stalled.pause().write(REQUEST.repeat(2))
  await until(() => budget.usedBytes > 52 * MIB)
  expect((await world.call('ListTopics', {})).status).toBe(429)
  if (end === 'is evicted') {
    world.users.clock.advance(STALLED_MS)
    expect((await world.call('ListTopics', {})).status).toBe(200)
  }
  stalled.destroy()
  await until(() => budget.usedBytes === 36 * MIB)
})
