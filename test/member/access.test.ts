/** What a member says about its access settings, and how it treats their files. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { AuthConfig, BrokerConfig } from '../../src/config/config.ts'
import { AccessSetup, MemberAccess } from '../../src/member/access.ts'
import { World } from '../auth/support/world.ts'
import { QuietLogger } from '../support/simulated/manual-clock.ts'

const folder = mkdtempSync(join(tmpdir(), 'dledger-member-access-'))
const missing = join(folder, 'missing.yaml')
afterAll(() => rmSync(folder, { recursive: true, force: true }))

function configOf(client: string, auth: AuthConfig): BrokerConfig {
  return { cluster: 'main', group: 'g', id: 1, listen: { client }, auth, metrics: {} } as BrokerConfig
}

function started(config: BrokerConfig, hasUsers = true) {
  const directory = new World(undefined, hasUsers)
  const { clock } = directory
  const logger = new QuietLogger()
  const setup = new AccessSetup(config, clock, logger)
  const access = new MemberAccess({ setup, config, directory, barrier: async () => undefined, clock, logger })
  access.start()
  return { setup, access, logger }
}

test("the first user's file matters only to a member without users", () => {
  const config = configOf('127.0.0.1:8081', { mode: 'enforce', firstUserFile: missing })
  expect(started(config).access.notes()).toEqual([])
  expect(started(config, false).access.notes()).toEqual([expect.stringContaining(missing)])
})

test("a recovery user's file that cannot be read cancels the reload", () => {
  const { setup, access } = started(configOf('127.0.0.1:8081', { mode: 'enforce' }))
  const next = configOf('127.0.0.1:8081', { mode: 'off', recoveryUserFile: missing })
  expect(() => setup.prepareReload(next)).toThrow(missing)
  expect(access.control.mode).toBe('enforce')
})

test('an audit file that cannot be opened is an error at start', () => {
  expect(() => started(configOf('127.0.0.1:8081', { mode: 'log', auditFile: folder }))).toThrow(
    'auth.auditFile',
  )
})
