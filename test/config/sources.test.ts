/** Values as people write them, and their sources: the file, the environment and the command line. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { certificateFaults, configWarnings } from '../../src/config/config-checks.ts'
import { type LoadedBroker, resolveBrokerConfig, resolveNamesrvConfig } from '../../src/config/config-file.ts'
import { configKeys, valueAt } from '../../src/config/config-keys.ts'
import { brokerSchema, namesrvSchema } from '../../src/config/config-schema.ts'
import { CONFIG_BYTES_MAX, readConfigText } from '../../src/config/config-text.ts'
import { type Environment, withoutOverrides } from '../../src/config/environment.ts'

const directory = mkdtempSync(join(tmpdir(), 'dledger-config-'))
const file = join(directory, 'n1.yaml')
afterAll(() => rmSync(directory, { recursive: true }))

const MEMBERS = 'members:\n  - { id: 1, client: a:8081, peer: a:40911 }\n'
const BASE = `id: 1\ndata: d\n${MEMBERS}`

function load(text: string, env: Environment = {}, nameServers?: string): LoadedBroker {
  return resolveBrokerConfig(text, file, { env, nameServers })
}

describe('values', () => {
  test('may have units, quotes, any case and short addresses', () => {
    const text = `id: "1"\ndata: d\n${MEMBERS}nameServers: x:1;y:1, x:1
retention: { hours: 3d, bytes: 10GB }
messages: { delayMsMax: 7d }
log: { segmentBytes: 134_217_728, diskReserveBytes: 2GiB }
logLevel: WARNING
topics: { autoCreate: yes }
listen: { metrics: ":5557", client: 8081 }`
    expect(load(text).config).toMatchObject({
      id: 1,
      nameServers: ['x:1', 'y:1'],
      retention: { hours: 72, bytes: 1e10 },
      messages: { delayMsMax: 604_800_000 },
      log: { segmentBytes: 2 ** 27, diskReserveBytes: 2 ** 31 },
      logLevel: 'warn',
      topics: { autoCreate: true },
      listen: { metrics: '0.0.0.0:5557', client: '0.0.0.0:8081' },
    })
  })

  test.each([
    ['retention: { hours: 90m }', 'key "retention.hours" is "90m", expected a whole number from 1'],
    ['log: { segmentBytes: 1MB }', 'key "log.segmentBytes" is "1MB", expected a whole number from 67108864'],
    ['nameServers: x:1;y', 'key "nameServers[1]" is "y", expected an address as host:port'],
    ['listen: { metrics: 99999 }', 'key "listen.metrics" is 99999, expected an address'],
    ['ssl: { cert: a }', 'key "ssl" is unknown, did you mean "tls"?'],
    ['raft: { electionTicksMin: 50 }', 'key "raft.electionTicksMax" is 36, expected more than'],
    ['listen: { client: ${HOST}:1 }', 'quote a value that contains ${VAR}'],
    ['group: *nothing', 'is not YAML'],
  ])('%s is refused', (line, fault) => {
    expect(() => load(BASE + line)).toThrow(fault)
  })

  test.each(['utf8', 'utf16le'] as const)('a %s file may have a byte order mark and CRLF', (encoding) => {
    writeFileSync(file, `\uFEFF${BASE.replaceAll('\n', '\r\n')}`, encoding)
    expect(load(readConfigText(file))).toEqual(load(BASE))
  })

  test('an oversized file is refused', () => {
    writeFileSync(file, '#'.repeat(CONFIG_BYTES_MAX + 1))
    expect(() => readConfigText(file)).toThrow(`larger than ${CONFIG_BYTES_MAX} bytes`)
  })
})

describe('environment variables', () => {
  test('every key has its own, and the environment alone reproduces a configuration', () => {
    const keys = configKeys(brokerSchema)
    expect(new Set(keys.map(({ variable }) => variable)).size).toBe(keys.length)
    const { values, config } = load(
      `${BASE}tls: { cert: c, key: k }\nraft: { priorities: { 1: 5 } }\nnameServers: x:1`,
    )
    const env = keys.flatMap(({ path, variable }) => {
      const value = valueAt(values, path)
      if (value === undefined) return []
      return [[variable, typeof value === 'string' ? value : JSON.stringify(value)] as const]
    })
    expect(load('', Object.fromEntries(env)).config).toEqual(config)
  })

  test('they override the file, unless they are empty', () => {
    const env = { DLEDGER_RETENTION_HOURS: '2d', DLEDGER_GROUP: '' }
    expect(load(`${BASE}group: g\nretention: { hours: 1, bytes: 1GB }`, env).config).toMatchObject({
      group: 'g',
      retention: { hours: 48, bytes: 1e9 },
    })
  })

  test('a name server has them too', () => {
    expect(configKeys(namesrvSchema).map(({ variable }) => variable)).toContain('DLEDGER_LOG_FILE')
    const env = { DLEDGER_LISTEN: ':9877', DLEDGER_ID: '1' }
    expect(resolveNamesrvConfig('', file, { env })).toMatchObject({
      config: { listen: '0.0.0.0:9877' },
      warnings: [],
    })
  })

  test.each([
    ['DLEDGER_RAFT_TICK_MS', 'soon', 'key "raft.tickMs" is "soon"'],
    ['DLEDGER_ID', '7', 'key "id" is "7", expected one of the ids'],
    ['DLEDGER_MEMBERS', '[{ id: 1, client: a, peer: a:1 }]', 'key "members[0].client" is "a"'],
    ['NAMESRV_ADDR', 'nowhere', 'key "nameServers[0]" is "nowhere"'],
  ])('an error names %s', (name, value, fault) => {
    expect(() => load(BASE, { [name]: value })).toThrow(`environment variable ${name}: ${fault}`)
  })

  test('name servers come from -n, then the variable, then the file, then NAMESRV_ADDR', () => {
    const text = `${BASE}nameServers: [file:1]`
    const fallback = { NAMESRV_ADDR: 'p:1;q:1' }
    const env = { ...fallback, DLEDGER_NAME_SERVERS: 'env:1' }
    const loads = [load(text, env, 'flag:1'), load(text, env), load(text, fallback), load(BASE, fallback)]
    expect(loads.map(({ config }) => config.nameServers.join())).toEqual([
      'flag:1',
      'env:1',
      'file:1',
      'p:1,q:1',
    ])
  })

  test('only unknown ones get a warning, which does not show the value', () => {
    const env = {
      DLEDGER_LOGLEVEL: 'secret',
      DLEDGER_ENDPOINTS: 'a:1',
      DLEDGER_SECRET_KEY: 'secret',
      DLEDGER_SERVICE_HOST: '10.0.0.1',
      DLEDGER_SERVICE_PORT_GRPC: '8081',
      DLEDGER_PORT: 'tcp://10.0.0.1:8081',
      DLEDGER_NAMESRV_PORT_9876_TCP_ADDR: '10.0.0.2',
      DLEDGER_MINE: 'g',
      DLEDGER_CHROMIUM: '/usr/bin/chromium',
      DLEDGER_SCREENSHOTS: 'shots',
    }
    expect(load(`${BASE}group: \${DLEDGER_MINE}`, env).warnings).toEqual([
      'environment variable DLEDGER_LOGLEVEL is unknown and has no effect; did you mean DLEDGER_LOG_LEVEL?',
    ])
    expect(load(BASE, { DLEDGER_PORT: '8081' }).warnings).toHaveLength(1)
  })

  test('the development cluster inherits only the log level', () => {
    const kept = { PATH: '/bin', DLEDGER_LOG_LEVEL: 'debug' }
    expect(withoutOverrides({ ...kept, DLEDGER_DATA: '/production', DLEDGER_LISTEN: ':1' })).toEqual(kept)
  })
})

describe('expansion', () => {
  test('replaces ~ and variables', () => {
    const text =
      'id: ${ID:-1}\ndata: ${ROOT}/n1\nlogFile: ~/$${x}.log\nmembers: [{ id: 1, client: "${IP}:1", peer: "${IP}:2" }]'
    expect(load(text, { ROOT: '/srv', HOME: '/users/u', IP: '10.0.0.9' }).config).toMatchObject({
      dataFolder: '/srv/n1',
      logFile: '/users/u/${x}.log',
      members: [{ client: '10.0.0.9:1' }],
    })
  })

  test('refuses an unset variable', () => {
    expect(() => load(`id: 1\ndata: \${UNSET}/n1\n${MEMBERS}`)).toThrow('key "data" uses ${UNSET}, but')
  })

  test('an unset variable in logFile stays literal, with a warning', () => {
    const text = 'logFile: ${UNSET}/n1.log\n'
    for (const { config, warnings } of [load(BASE + text), resolveNamesrvConfig(text, file, { env: {} })]) {
      expect(config.logFile).toBe(join(directory, '${UNSET}/n1.log'))
      expect(warnings).toEqual([expect.stringContaining('key "logFile" uses ${UNSET}, but')])
    }
  })

  test.each([
    ['~/kept', { HOME: '/users/u' }],
    ['${SET}/kept', { SET: '/srv' }],
    ['${NOT_SET}/kept', {}],
  ])('keeps a literal %s that holds data, with a warning', (data, env) => {
    const literal = join(directory, data)
    mkdirSync(literal, { recursive: true })
    writeFileSync(join(literal, 'identity.json'), '{}')
    const { config, warnings } = load(`id: 1\ndata: ${data}\n${MEMBERS}`, env)
    expect(config.dataFolder).toBe(literal)
    expect(warnings).toEqual([expect.stringContaining(`${literal} already holds data`)])
  })

  test('ignores an empty literal directory', () => {
    mkdirSync(join(directory, '~/empty'), { recursive: true })
    expect(load(`id: 1\ndata: ~/empty\n${MEMBERS}`, { HOME: '/users/u' }).config.dataFolder).toBe(
      '/users/u/empty',
    )
  })
})

test('wildcard addresses, priorities of unknown members and missing certificates are reported', () => {
  writeFileSync(join(directory, 'there.pem'), '')
  const { config } = load(`id: 1\ndata: d\nmembers: [{ id: 1, client: 0.0.0.0:1, peer: "[::]:2" }]
raft: { priorities: { 1: 1, 7: 1 } }\ntls: { cert: there.pem, key: gone.pem }`)
  expect(configWarnings(config)).toEqual([
    expect.stringContaining('"members[0].client" advertises 0.0.0.0:1'),
    expect.stringContaining('"members[0].peer" advertises [::]:2'),
    expect.stringContaining('names member 7'),
  ])
  expect(certificateFaults(config)).toEqual([expect.stringMatching(/"tls.key".*gone\.pem/)])
  expect(configWarnings(load(BASE).config)).toEqual([])
})
