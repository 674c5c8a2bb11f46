import { expect, test } from 'vitest'
import { parseBrokerConfig, parseNamesrvConfig, resolveBrokerConfig } from '../../src/config/config-file.ts'
import { withoutRemovedKeys, withoutRemovedLines } from '../../src/config/removed-keys.ts'
import { CERTIFICATE_DAYS } from '../../src/rpc/tls/authority.ts'

const MEMBER = 'id: 1\ndata: /d\ngroup: 007\nmembers: [{ id: 1, client: 127.0.0.1:1, peer: 127.0.0.1:2 }]\n'
const TLS = 'tls: { cert: /c, key: /k, ca: /a, caKey: /x }\n'

test('a server refuses a removed key with the upgrade step', () => {
  const step = new RegExp(`"tls.caKey" was removed: .*cert renew .* --days ${CERTIFICATE_DAYS}"`)
  expect(() => parseBrokerConfig(MEMBER + TLS, 'file')).toThrow(step)
  expect(() => parseNamesrvConfig(TLS, 'file')).toThrow(step)
  expect(() => parseBrokerConfig(`${MEMBER}metrics.auth: false`, 'file')).toThrow(
    '"metrics.auth" was removed',
  )
})

test('the configuration of an earlier release is read without them', () => {
  const config = parseBrokerConfig(withoutRemovedLines(`${MEMBER}${TLS}metrics.auth: true`), 'file')
  expect([config.group, config.tls]).toEqual(['007', { cert: '/c', key: '/k', ca: '/a' }])
  for (const text of [MEMBER, 'tls: {']) expect(withoutRemovedLines(text)).toBe(text)
})

test('settings lose a section only if it had nothing else', () => {
  const settings = {
    tls: { caKey: null },
    metrics: { auth: true, labelSetsMax: 0 },
    mqtt: {},
    remoting: null,
  }
  expect(withoutRemovedKeys(settings)).toEqual({ metrics: { labelSetsMax: 0 }, mqtt: {}, remoting: null })
})

test.each([
  `${MEMBER}retention: { graceHours: 0 }`,
  `${MEMBER}retention.graceHours: 1d\nretention.hours: 72`,
  'brokerName=b\nbrokerIP1=127.0.0.1\nstorePathRootDir=/d\nretention.graceHours=0',
])('a member starts with an obsolete key, and warns once: %j', (text) => {
  const { config, warnings } = resolveBrokerConfig(text, 'file', { env: {} })
  expect(config.retention).toEqual(parseBrokerConfig(MEMBER, 'file').retention)
  expect(warnings.filter((one) => one.includes('graceHours'))).toEqual([
    expect.stringContaining('file: key "retention.graceHours" has no effect'),
  ])
})
