/** What a reload applies, and what it leaves alone. */
import { expect, test } from 'vitest'
import type { Logger } from '../../../src/base/ports.ts'
import { Reloader } from '../../../src/cli/server/reloader.ts'
import { type LoadedBroker, resolveBrokerConfig } from '../../../src/config/config-file.ts'
import { configKeys } from '../../../src/config/config-keys.ts'
import { brokerSchema } from '../../../src/config/config-schema.ts'

const BASE = 'id: 1\ndata: d\nmembers: [{ id: 1, client: a:1, peer: a:2 }]\n'

function setUp() {
  const state = { text: BASE, level: 'info', reopened: 0, nameServers: [] as readonly string[] }
  const lines: object[] = []
  const write = (fields: object, message: string): void => void lines.push({ ...fields, message })
  const logger: Logger = { debug: write, info: write, warn: write, error: write, child: () => logger }
  const load = (): LoadedBroker => resolveBrokerConfig(state.text, '/etc/n1.yaml', { env: {} })
  const log = {
    logger,
    setLevel: (level: string) => void (state.level = level),
    reopen: () => void state.reopened++,
  }
  const reloader = new Reloader({ log, keys: configKeys(brokerSchema), started: load(), load })
  const addHook = (): Promise<void> =>
    reloader.add((next) => () => void (state.nameServers = next.nameServers))
  return { state, lines, reloader, addHook }
}

test('reloadable keys are applied, and the others are named at every reload until a restart', async () => {
  const { state, lines, reloader, addHook } = setUp()
  await addHook()
  state.text = `${BASE}logLevel: debug\nnameServers: x:1\nretention: { hours: 1 }`
  await reloader.reload()
  await reloader.reload()
  expect(state).toMatchObject({ level: 'debug', nameServers: ['x:1'], reopened: 2 })
  const pending = { keys: ['retention.hours'] }
  expect(lines).toMatchObject([pending, { changed: ['nameServers', 'logLevel'] }, pending, { changed: [] }])
})

test.each([
  ['an invalid file', 'id: [', 'is not YAML'],
  ['a hook that fails', `${BASE}logLevel: debug\nnameServers: x:1`, 'bad certificate'],
])('%s changes nothing, but the log file is reopened', async (_, text, error) => {
  const { state, lines, reloader, addHook } = setUp()
  await addHook()
  await reloader.add(() => Promise.reject(new Error('bad certificate')))
  state.text = text
  await reloader.reload()
  expect(state).toMatchObject({ level: 'info', nameServers: [], reopened: 1 })
  expect(lines).toMatchObject([{ error: expect.stringContaining(error) }])
})

test('a reload during startup reaches a hook that is added afterwards', async () => {
  const { state, reloader, addHook } = setUp()
  state.text = `${BASE}nameServers: x:1`
  await reloader.reload()
  await addHook()
  expect(state.nameServers).toEqual(['x:1'])
})
