/** The replicated table of settings. */
import { expect, test } from 'vitest'
import type { SettingChange } from '../../../../src/base/attributes/settings.ts'
import { SETTING_CHANGES_MAX, SETTINGS_MAX } from '../../../../src/base/limits.ts'
import type { Command } from '../../../../src/broker/machine/commands.ts'
import { encodeCommand, freesSpace, sentCount } from '../../../../src/broker/machine/index.ts'
import { SETTINGS_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { Harness } from '../support/harness.ts'
import { requestKey } from '../support/messages.ts'

const HOURS = { scope: 'group', name: '', key: 'retention.hours' } as const
const RATE = { key: 'quota.messagesPerSecond', value: 10 }
const TOPIC: Command = { type: 'createTopic', name: 't', messageType: 1, queueCount: 1 }

let requests = 0

function change(...changes: SettingChange[]): Command {
  return { type: 'changeSettings', request: requestKey(requests++), changes }
}

function createUser(name: string): Command {
  const user = { name, userType: 'Super', isEnabled: true, secret: 'a-long-secret' } as const
  return { type: 'createUser', request: requestKey(requests++), ...user, isBootstrap: false }
}

function start(): Harness {
  const harness = new Harness()
  harness.apply([{ type: 'activate', level: SETTINGS_LEVEL }, TOPIC, createUser('root'), createUser('ann')])
  return harness
}

test('settings survive a restart with the same digest, also one that was unset and set again', () => {
  const harness = start()
  harness.one(change({ ...HOURS, value: 5 }, { scope: 'namespace', name: 'n', ...RATE }))
  harness.drain()
  const { settingsVersion } = harness.machine
  harness.apply([change({ ...HOURS, value: undefined }), change({ ...HOURS, value: 7 })])
  expect(harness.machine.settingsVersion).not.toBe(settingsVersion)
  const { digest } = harness
  harness.restart()
  expect(harness.digest).toBe(digest)
  expect(harness.machine.settings()).toEqual([
    { ...HOURS, value: 7 },
    { scope: 'namespace', name: 'n', ...RATE },
  ])
})

test('a repeated request does not undo a later change', () => {
  const harness = start()
  const first = change({ ...HOURS, value: 1 })
  harness.apply([first, change({ ...HOURS, value: 72 }), first])
  expect(harness.machine.setting('group', '', HOURS.key)).toBe(72)
})

test.each([
  ['TOPIC_NOT_FOUND', { scope: 'topic', name: 'other', ...RATE }],
  ['USER_NOT_FOUND', { scope: 'user', name: 'bob', ...RATE }],
  ['BAD_REQUEST', { scope: 'namespace', name: '', ...RATE }],
  ['BAD_REQUEST', { scope: 'group', name: 'g', ...RATE }],
  ['BAD_REQUEST', { ...HOURS, value: 2 }],
] as const)('a batch with an invalid change is refused as a whole with %s', (code, invalid) => {
  const harness = start()
  expect(harness.one(change({ ...HOURS, value: 1 }, invalid))).toMatchObject({ type: 'refused', code })
  expect(harness.machine.settings()).toEqual([])
})

test('deleting a topic or a user deletes its settings', () => {
  const harness = start()
  const kept = { scope: 'namespace', name: 't', ...RATE } as const
  harness.one(change({ scope: 'topic', name: 't', ...RATE }, { scope: 'user', name: 'ann', ...RATE }, kept))
  harness.one({ type: 'deleteTopic', name: 't' })
  harness.apply([TOPIC, { type: 'deleteUser', request: requestKey(requests++), name: 'ann' }])
  harness.restart()
  expect(harness.machine.settings()).toEqual([kept])
})

test('a full table refuses a new setting and accepts a change of an existing one', () => {
  const harness = start()
  const quota = (at: number): SettingChange => ({ scope: 'namespace', name: `n${at}`, ...RATE })
  for (let first = 0; first < SETTINGS_MAX; first += SETTING_CHANGES_MAX) {
    harness.one(change(...Array.from({ length: SETTING_CHANGES_MAX }, (_, at) => quota(first + at))))
  }
  expect(harness.one(change(quota(SETTINGS_MAX)))).toMatchObject({ code: 'LIMIT_REACHED' })
  expect(harness.one(change({ ...quota(0), value: 1 }))).toEqual({ type: 'done' })
})

test('neither a full disk nor the memory limit refuses a change', () => {
  const encoded = encodeCommand(change({ ...HOURS, value: 1 }))
  expect([freesSpace(encoded), sentCount(encoded)]).toEqual([true, 0])
})
