import { setImmediate } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Core } from '../../../../src/core/core.ts'
import { DnsServer } from '../../../../src/frontends/classic/failover/dns-server.ts'
import { MemberName } from '../../../../src/frontends/classic/failover/member-name.ts'
import { ManualClock, QuietLogger } from '../../../support/simulated/manual-clock.ts'

/** Member 1 of three. `peers` has what the others report by id: an address, `null` or `exited`. The rest are silent. */
async function open(peers: Record<number, string | null>, { leader = 1, host = '127.0.0.1' } = {}) {
  const listen = vi.spyOn(DnsServer, 'listen').mockResolvedValue({} as DnsServer)
  onTestFinished(() => listen.mockRestore())
  const clock = new ManualClock()
  const members = [1, 2, 3].map((id) => ({
    id,
    role: 'voter',
    client: `127.0.0.${id}:1`,
    peer: `127.0.0.${id}:2`,
  }))
  const toMember = async (_: unknown, id: number): Promise<string | null> => {
    if (peers[id] === undefined || peers[id] === 'exited') throw new BrokerError('BUSY', 'no answer')
    return peers[id]
  }
  const core = {
    ownId: 1,
    members: { members },
    cluster: { leaderPlace: () => 'here', leaderId: () => leader },
    connections: { hasExited: (id: number) => peers[id] === 'exited' },
    calls: { serve: () => undefined, toMember },
    clock,
    logger: new QuietLogger(),
    facts: () => ({ connected: () => false }),
  } as unknown as Core
  const name = new MemberName(core, { name: 'a.mq.example', dnsListen: '127.0.0.1:53', host })
  await name.listen()
  const zone = listen.mock.lastCall?.[0].zone
  /** The distinct answers after the next round of reports. */
  const answers = async (): Promise<unknown[]> => {
    await setImmediate()
    clock.advance(1_000)
    await setImmediate()
    return [...new Set([1, 2, 3].map(() => zone?.apexAddress() ?? 'SERVFAIL'))].sort()
  }
  return { name, answers, members }
}

test('a member directs clients to itself only from its start until it begins to stop', async () => {
  const { name, answers } = await open({ 2: '127.0.1.2', 3: '127.0.1.3' })
  expect(await answers()).toEqual(['127.0.1.2', '127.0.1.3'])
  name.start()
  expect(await answers()).toEqual(['127.0.0.1'])
  name.leave()
  expect(await answers()).toEqual(['127.0.1.2', '127.0.1.3'])
})

test('a silent peer is the last resort, and one that stops or has exited gets no clients', async () => {
  const peers: Record<number, string | null> = { 2: '127.0.1.2', 3: '127.0.1.3' }
  const { answers } = await open(peers)
  await answers()
  delete peers[2]
  expect(await answers()).toEqual(['127.0.1.3'])
  peers[3] = null
  expect(await answers()).toEqual(['127.0.1.2'])
  peers[2] = 'exited'
  expect(await answers()).toEqual(['SERVFAIL'])
})

test('a member that never reached its peers gives their client hosts, unless it advertises another host', async () => {
  const { name, answers } = await open({}, { leader: 0 })
  name.start()
  expect(await answers()).toEqual(['127.0.0.2', '127.0.0.3'])
  expect(await (await open({}, { host: '127.0.1.1' })).answers()).toEqual(['SERVFAIL'])
})

test('a standby answers with the address of an active member', async () => {
  const { name, answers, members } = await open({})
  name.start()
  for (const member of members.slice(0, 2)) Object.assign(member, { role: 'learner', goal: 'standby' })
  expect(await answers()).toEqual(['127.0.0.3'])
})
