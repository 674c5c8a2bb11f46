import { expect, test } from 'vitest'
import type { RemotingConfig } from '../../src/config/config.ts'
import { brokerConfigText, parseBrokerConfig, resolveBrokerConfig } from '../../src/config/config-file.ts'
import { advertisedAddresses } from '../../src/frontends/classic/failover/route-presence.ts'

const MEMBER = 'id: 1\ndata: /data\nmembers: [{id: 1, client: "a:8081", peer: "a:40911"}]\n'

function remotingOf(text: string): RemotingConfig | undefined {
  return parseBrokerConfig(MEMBER + text, 'member.yaml').remoting
}

test('a file without the section, or with enabled: false, does not serve Remoting', () => {
  expect(remotingOf('')).toBeUndefined()
  expect(remotingOf('remoting: {enabled: false, listen: 1}')).toBeUndefined()
})

test.each(['remoting:', 'remoting: {}', 'remoting: {enabled: yes}'])('"%s" selects the defaults', (text) => {
  const remoting = remotingOf(text)
  expect(remoting).toMatchObject({
    listen: 'a:10911',
    advertise: 'a:10911',
    vip: true,
  })
  expect(remoting?.delayLevels).toHaveLength(18)
  expect(remoting?.delayLevels.at(-1)).toBe(7_200_000)
})

test('an environment variable enables Remoting', () => {
  const env = { DLEDGER_REMOTING_ENABLED: 'true' }
  expect(resolveBrokerConfig(MEMBER, 'member.yaml', { env }).config.remoting?.listen).toBe('a:10911')
})

test('each address takes what it omits from the other and from the client addresses', () => {
  expect(remotingOf('remoting: {listen: 7000}')).toMatchObject({
    listen: '0.0.0.0:7000',
    advertise: 'a:7000',
  })
  expect(remotingOf('listen: {client: "[::]:8081"}\nremoting: {advertise: "b:7000"}')).toMatchObject({
    listen: '[::]:7000',
    advertise: 'b:7000',
  })
})

test.each(['1s  2m 1d', '[1s, 2m, 1d]', '[1000, 120000, 24h]', '1s,2m,1d'])(
  'delay levels can be written as %s',
  (text) => {
    expect(remotingOf(`remoting:\n  delayLevels: ${text}`)?.delayLevels).toEqual([1_000, 120_000, 86_400_000])
  },
)

test.each([
  ['delayLevels: 1s soon', /remoting\.delayLevels\[1\]" is "soon"/],
  ['delayLevels: []', /1 to 64 durations/],
  ['aliasPort: 10909', /does not collide/],
  ['aliasPort: 10921, stableAddress: "lb:10911"', /no value when "remoting.stableAddress" is set/],
  ['failover: {}', /either "name" or "address"/],
  ['failover: {name: a.example, address: 10.0.0.9/24}', /either "name" or "address"/],
  ['failover: {name: a.example}, stableAddress: "lb:1"', /no value when "remoting.failover" is set/],
  ['failover: {address: 10.0.0.9/24}, aliasPort: 10921', /no value when "remoting.failover" is set/],
  ['failover: {name: a.example, hook: /bin/move}', /failover\.hook.*without "remoting.failover.address"/],
  ['failover: {address: 10.0.0.9/24, dnsListen: 53}', /dnsListen.*without "remoting.failover.name"/],
  ['failover: {name: 10.0.0.9}', /a DNS name/],
  ['failover: {name: broker}', /a DNS name/],
  ['failover: {name: "a.example:10911"}', /a DNS name/],
  ['failover: {address: 10.0.0.9}', /prefix length/],
  ['failover: {address: 10.0.0.9/33}', /prefix length/],
  ['failover: {address: 10.0.0.9/24, interface: "-x y"}', /network interface/],
])('%s is refused', (keys, message) => {
  expect(() => remotingOf(`remoting: {${keys}}`)).toThrow(message)
})

test('DNS is answered on the host that is bound, or on the advertised one in place of a wildcard', () => {
  expect(remotingOf('remoting: {listen: "b:1", failover: {name: A.Example.}}')?.failover).toEqual({
    name: 'a.example',
    dnsListen: 'b:53',
  })
  expect(remotingOf('remoting: {listen: 1, failover: {name: a.example}}')?.failover?.dnsListen).toBe('a:53')
})

test.each([
  ['name: a.example', 'a.example:7000'],
  ['address: 10.0.0.9/24', '10.0.0.9:7000'],
  ['address: "fd00::9/64"', '[fd00::9]:7000'],
])('failover with %s gives broker id 0 the address %s', (keys, address) => {
  const remoting = remotingOf(`remoting: {listen: 7000, failover: {${keys}}}`)
  expect(remoting && advertisedAddresses(remoting, 7000).stableAddress).toBe(address)
})

test.each([
  'aliasPort: 10921',
  'failover: {name: a.example}',
  'failover: {address: 10.0.0.9/24, interface: eth0, hook: /bin/move}',
])('the printed configuration with %s reads back the same', (keys) => {
  const config = parseBrokerConfig(`${MEMBER}remoting: {${keys}}`, 'member.yaml')
  expect(parseBrokerConfig(brokerConfigText(config), 'member.yaml')).toEqual(config)
})
