/** Elections of a ledger's writer on whole members, through a follower. */
import { expect, test } from 'vitest'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import { callContext } from '../../frontends/grpc/support/facade-world.ts'
import type { Answer } from '../../suites/integration/calls/caller.ts'
import { World } from './world.ts'

const CALLS = callsOf('dledger.v1.Ledger')
const FENCED = { metadata: { 'dledger-code': 'WRITER_FENCED', 'dledger-outcome': 'none' } }
const entries = [Buffer.from('entry')]

async function started() {
  const world = await World.start(1)
  await world.until('the level is active', () => world.leader?.parts.broker.machine.level === NEWEST_LEVEL)
  const follower = () => world.members.find((one) => one.service !== undefined && one !== world.leader)
  const mono = (): number => follower().parts.clock.mono()
  const call = async (name: string, request: object, timeoutMs = 30_000): Promise<Answer> => {
    const { path, request: requests, response } = CALLS[name]
    const method = follower().service.core.methods.find((one) => one.path === path)
    if (method?.type !== 'unary') throw new Error(`${name} is not unary`)
    const bytes = Buffer.from(requests.encode({ ledger: 'l', ...request }))
    return response.decode(await method.handle(callContext(mono() + timeoutMs, {}), bytes))
  }
  const ask: typeof call = (...args) => world.finish(call(...args))
  await ask('CreateLedger', { name: 'l' })
  return { world, call, ask, mono }
}

test('the next candidate wins as soon as a lease ends or a writer resigns', async () => {
  const { world, call, ask, mono } = await started()
  const sentMono = mono()
  const first = await ask('Campaign', { candidateId: 'a', leaseMs: 2_500 })
  expect(first.validMs).toBe(2_000)
  const watch = call('WatchWriter', { knownToken: first.token, waitMs: 20_000 })
  const { token } = await ask('Campaign', { candidateId: 'b', label: 'second', waitMs: 9_000 })
  expect(Math.abs(mono() - sentMono - 2_500)).toBeLessThan(100)
  expect((await watch).writer).toMatchObject({ label: 'second', token })
  await expect(ask('Append', { entries, token: first.token })).rejects.toMatchObject(FENCED)
  await expect(ask('Trim', { firstIndex: 1, token: first.token })).rejects.toMatchObject(FENCED)
  expect(await ask('Append', { entries, token })).toMatchObject({ firstIndex: 1 })

  const third = call('Campaign', { candidateId: 'c', waitMs: 9_000 })
  await world.run(100)
  expect(await ask('Status', {})).toMatchObject({ writer: { token }, waitingCandidates: 1 })
  const resignedMono = mono()
  await ask('Resign', { candidateId: 'b' })
  expect((await world.finish(third)).token).toBeGreaterThan(token)
  expect(mono() - resignedMono).toBeLessThan(100)
})

test('a writer outlasts an outage that is longer than its lease, and the next leader ends the lease', async () => {
  const { world, ask } = await started()
  const candidate = { candidateId: 'a', leaseMs: 2_000 }
  const { token } = await ask('Campaign', candidate)
  for (const member of world.members) member.stop(true)
  await world.run(5_000)
  for (const member of world.members) member.start()
  await world.healthy()
  expect(await ask('Campaign', { ...candidate, token })).toMatchObject({ token })
  world.leader.stop()
  expect(await ask('WatchWriter', { knownToken: token, waitMs: 15_000 })).toEqual({ writer: null })
})

test('a wait ends at a third of the lease, before the deadline of the call, and with its ledger', async () => {
  const { world, call, ask, mono } = await started()
  const { token } = await ask('Campaign', { candidateId: 'a' })
  const sentMono = mono()
  expect(await ask('Campaign', { candidateId: 'b', leaseMs: 3_000, waitMs: 9_000 })).toEqual({
    token: 0,
    validMs: 0,
  })
  const watch = { knownToken: token, waitMs: 30_000 }
  expect((await ask('WatchWriter', watch, 1_000)).writer.token).toBe(token)
  expect(mono() - sentMono).toBeLessThan(2_000)
  const waits = Promise.allSettled([
    call('WatchWriter', watch),
    call('Campaign', { candidateId: 'b', waitMs: 9_000 }),
  ])
  await world.run(100)
  await ask('DeleteLedger', { name: 'l' })
  const missing = { reason: { metadata: { 'dledger-code': 'LEDGER_NOT_FOUND' } } }
  expect(await waits).toMatchObject([missing, missing])
})

test('a deposed writer is fenced at once, and the next candidate wins when its lease ends', async () => {
  const { world, call, ask, mono } = await started()
  const candidate = { candidateId: 'a', leaseMs: 2_500 }
  const sentMono = mono()
  const { token } = await ask('Campaign', candidate)
  const next = call('Campaign', { candidateId: 'b', waitMs: 9_000 })
  await ask('DeposeWriter', { token })
  await expect(ask('Append', { entries, token })).rejects.toMatchObject(FENCED)
  await expect(ask('Campaign', { ...candidate, token })).rejects.toMatchObject(FENCED)
  const successor = await world.finish(next)
  expect(Math.abs(mono() - sentMono - 2_500)).toBeLessThan(100)
  await ask('DeposeWriter', { token })
  expect((await ask('Status', {})).writer.token).toBe(successor.token)
})

test.each([0, 1, 2, 3, 5, 8, 50])(
  'no write for a deleted ledger reaches its successor, %i ms after the deletion was sent',
  async (delayMs) => {
    const { world, call, ask } = await started()
    const { appendedAtMs } = await ask('Append', { entries })
    const { createdAtMs } = await ask('Status', {})
    const snapshot = { uploadId: 'u', index: 1, appendedAtMs, checksum: 0 }
    const write = (time: number) => [
      call('SaveSnapshot', { ...snapshot, createdAtMs: time }),
      call('Append', { entries, createdAtMs: time }),
      call('Trim', { firstIndex: 2, createdAtMs: time }),
    ]
    const reason = { metadata: { 'dledger-code': 'LEDGER_NOT_FOUND', 'dledger-outcome': 'none' } }
    const refused = [{ reason }, { reason }, { reason }]
    expect(await world.finish(Promise.allSettled(write(createdAtMs + 1)))).toMatchObject(refused)
    await world.finish(Promise.all(write(createdAtMs)))
    const recreation = Promise.all([call('DeleteLedger', { name: 'l' }), call('CreateLedger', { name: 'l' })])
    await world.run(delayMs)
    await world.finish(Promise.all([recreation, Promise.allSettled(write(createdAtMs))]))
    await ask('Append', { entries })
    expect(await world.finish(Promise.allSettled(write(createdAtMs)))).toMatchObject(refused)
    expect(await ask('Status', {})).toMatchObject({ firstIndex: 1, lastIndex: 1, snapshot: null })
  },
)
