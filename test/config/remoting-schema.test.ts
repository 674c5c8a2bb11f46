import { expect, test } from 'vitest'
import type { RemotingConfig } from '../../src/config/config.ts'
import { brokerConfigText, parseBrokerConfig, resolveBrokerConfig } from '../../src/config/config-file.ts'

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
])('%s is refused', (keys, message) => {
  expect(() => remotingOf(`remoting: {${keys}}`)).toThrow(message)
})

test('the printed configuration reads back the same', () => {
  const config = parseBrokerConfig(`${MEMBER}remoting: {aliasPort: 10921}`, 'member.yaml')
  expect(parseBrokerConfig(brokerConfigText(config), 'member.yaml')).toEqual(config)
})
