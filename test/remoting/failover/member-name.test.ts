import { expect, onTestFinished, test, vi } from 'vitest'
import type { Core } from '../../../src/core/core.ts'
import { DnsServer } from '../../../src/remoting/failover/dns-server.ts'
import { MemberName } from '../../../src/remoting/failover/member-name.ts'

test('a member directs clients to itself only from its start until it begins to stop', async () => {
  const listen = vi.spyOn(DnsServer, 'listen').mockResolvedValue({} as DnsServer)
  onTestFinished(() => listen.mockRestore())
  const core = {
    ownId: 1,
    members: { members: [{ id: 1, role: 'voter', client: '127.0.0.1:8081' }] },
    cluster: { leaderPlace: () => 'here', leaderId: () => 1 },
    clock: { timer: () => undefined },
    facts: () => ({ connected: () => false }),
  } as unknown as Core
  const name = new MemberName(core, { name: 'a.mq.example', dnsListen: '127.0.0.1:53', host: '127.0.0.1' })
  await name.listen()
  const answer = (): string | undefined => listen.mock.calls[0]?.[0].zone.ownAddress()
  expect(answer()).toBeUndefined()
  name.start()
  expect(answer()).toBe('127.0.0.1')
  name.leave()
  expect(answer()).toBeUndefined()
})
