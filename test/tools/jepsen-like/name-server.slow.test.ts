import { expect, test } from 'vitest'
import { unservedBy } from '../../../jepsen-like/name-server.ts'
import { NameServerClients } from '../../../src/namesrv/client.ts'
import { startNameServer } from '../../../src/namesrv/server.ts'
import { registration } from '../../namesrv/made-up.ts'
import { silentLogger } from '../../namesrv/silent-logger.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { steppedClock } from '../../support/simulated/stepped-clock.ts'

const MEMBERS = [1, 2, 3]

/** Starts a name server that these members have told of themselves, and asks it once whether `leaderId` leads. */
async function toldAfter(memberIds: readonly number[], leaderId: number): Promise<string> {
  const dependencies = { clock: steppedClock, logger: silentLogger }
  await using server = await startNameServer({ listen: '127.0.0.1:0' }, dependencies)
  const address = `127.0.0.1:${server.port}`
  const clients = new NameServerClients()
  const { signal } = new AbortController()
  for (const id of memberIds) await clients.register(address, registration(id), signal)
  clients.close()
  return await unservedBy(address, leaderId, MEMBERS, 0)
}

test('a name server serves when it tells who leads, who belongs to the group, and its topics', async () => {
  expect(await toldAfter(MEMBERS, 1)).toBe('')
})

test('one that started again and was told nothing yet, or old things, does not serve', async () => {
  expect(await toldAfter([], 1)).toBe('the name server knows no group with topics')
  expect(await toldAfter([2], 1)).toBe('the name server knows no group with topics')
  expect(await toldAfter(MEMBERS, 3)).toBe('the name server tells that 1 leads 1, 2, 3')
})

test('after a restore the cluster that registered last counts', async () => {
  const clock = new ManualClock()
  await using server = await startNameServer({ listen: '127.0.0.1:0' }, { clock, logger: silentLogger })
  const address = `127.0.0.1:${server.port}`
  const clients = new NameServerClients()
  const { signal } = new AbortController()
  await clients.register(address, { ...registration(1), clusterId: 'a-saved' }, signal)
  clock.advance(100)
  const restored = { ...registration(1), clusterId: 'b-restored', memberId: 2, leaderId: 2 }
  await clients.register(address, restored, signal)
  clients.close()
  expect(await unservedBy(address, 2, MEMBERS, 0)).toBe('')
})

test('one that is dead does not serve', async () => {
  expect(await unservedBy('127.0.0.1:1', 1, MEMBERS, 0)).toMatch(/^the name server does not answer/)
})
