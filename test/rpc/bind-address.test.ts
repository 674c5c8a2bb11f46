import { expect, test } from 'vitest'
import { bindHost, type HostNetwork, isLoopback, RESOLVE_MS_MAX } from '../../src/rpc/bind-address.ts'
import { ManualClock, QuietLogger, settle } from '../support/simulated/manual-clock.ts'

function machine(hosts: Readonly<Record<string, string>>): HostNetwork {
  return {
    resolve: async (name) => {
      const address = hosts[name]
      if (address === undefined) throw new Error(`ENOTFOUND ${name}`)
      return address
    },
    hostname: () => 'box',
    wildcard: () => '0.0.0.0',
  }
}

const network = machine({
  vm1: '127.0.1.1',
  vm2: '10.0.0.2',
  'Box.example': '::1',
  alias: '127.0.0.2',
  localhost: '127.0.1.1',
})

test.each([
  ["Debian's own name, with a remote peer", 'vm1', ['vm2'], '0.0.0.0'],
  ["Debian's own name, with a peer that does not resolve yet", 'vm1', ['vm3'], '0.0.0.0'],
  ["Debian's own name, alone", 'vm1', [], '0.0.0.0'],
  ["the machine's name on another loopback address", 'Box.example', [], '0.0.0.0'],
  ['a loopback alias that remote peers use', 'alias', ['10.0.0.2'], '0.0.0.0'],
  ['a loopback alias, alone', 'alias', [], 'alias'],
  ['a group on one machine', 'vm1', ['vm1', 'alias', 'localhost', '127.0.0.1'], 'vm1'],
  ['a routable name', 'vm2', ['vm3'], 'vm2'],
  ['localhost', 'localhost', ['vm2'], 'localhost'],
  ['a name below localhost', 'n1.localhost', ['vm2'], 'n1.localhost'],
  ['a loopback address', '127.0.1.1', ['vm2'], '127.0.1.1'],
  ['the IPv6 loopback address', '::1', ['vm2'], '::1'],
])('%s: %s with peers %j binds to %s', async (_what, host, peerHosts, expected) => {
  const options = { clock: new ManualClock(), logger: new QuietLogger(), peerHosts, network }
  expect(await bindHost(host, options)).toBe(expected)
})

test('a name that does not resolve yet is retried, with one warning', async () => {
  const hosts: Record<string, string> = {}
  const [clock, logger] = [new ManualClock(), new QuietLogger()]
  const bound = bindHost('pod-0', { clock, logger, network: machine(hosts) })
  for (let second = 0; second < 3; second++) {
    await settle()
    clock.advance(1_000)
  }
  hosts['pod-0'] = '10.0.0.7'
  await settle()
  clock.advance(1_000)
  expect(await bound).toBe('pod-0')
  expect(logger.phrases).toEqual(['listen address does not resolve yet'])
})

test('a name that never resolves is a configuration error', async () => {
  const clock = new ManualClock()
  const bound = bindHost('typo', { clock, logger: new QuietLogger(), network })
  await settle()
  clock.advance(RESOLVE_MS_MAX)
  await expect(bound).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining('typo'),
  })
})

test('wildcard and routable addresses are not loopback', () => {
  const hosts = [
    '127.0.0.1',
    '127.8.0.1',
    '::1',
    '::ffff:127.0.0.1',
    'localhost',
    '0.0.0.0',
    '::',
    '10.0.0.1',
    'broker',
  ]
  expect(hosts.filter(isLoopback)).toEqual(hosts.slice(0, 5))
})
