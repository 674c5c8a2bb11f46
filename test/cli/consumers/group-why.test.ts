/** What `group why`, `group release` and `group skip` print, for given responses. */
import { Command } from 'commander'
import { afterEach, expect, test, vi } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { AdminClient } from '../../../src/ops/clients/admin-client.ts'
import { addGroupRelease } from '../../../src/cli/consumers/group-release.ts'
import { addGroupSkip } from '../../../src/cli/consumers/group-skip.ts'
import { unknownSubject } from '../../../src/cli/consumers/group-why.ts'

afterEach(() => vi.restoreAllMocks())

test.each([
  ['orders', /is a topic.* group list$/],
  ['biling', /MQTT client.*did you mean "billing".* mqtt session list$/],
])('the unknown name %s leads to the known ones', async (name, text) => {
  const admin = { topicNames: async () => ['orders'], groupNames: async () => ['billing'] }
  await expect(unknownSubject(admin, name, new BrokerError('GROUP_NOT_FOUND', ''))).rejects.toThrow(text)
})

test('a skipped message is named with its broker group', async () => {
  vi.spyOn(AdminClient.prototype, 'call').mockResolvedValue({ skipped: true })
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  const note = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  const group = new Command()
  addGroupSkip(group)
  group.commands[0].setOptionValue('brokerGroups', ['b'])
  await group.parseAsync('skip g --topic t --queue 0 --offset 7 --yes'.split(' '), { from: 'user' })
  expect(write).toHaveBeenCalledWith('Skipped message t[b/0]@7 for group g.\n')
  expect(note.mock.calls.join()).toContain('Group g will not get this message again.')
})

test.each([
  ['--json', true, 1],
  ['--json', false, undefined],
  ['--json --dead-letter', true, undefined],
])('with %s and skipped = %s, the count of unconsumed messages is %s', async (flags, skipped, count) => {
  vi.spyOn(AdminClient.prototype, 'call').mockResolvedValue({ skipped })
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  const group = new Command()
  addGroupSkip(group)
  await group.parseAsync(`skip g --topic t --queue 0 --offset 7 --yes ${flags}`.split(' '), { from: 'user' })
  expect(JSON.parse(String(write.mock.lastCall?.[0])).unconsumedMessages).toBe(count)
})

test.each([
  [0, '', 'No consumer of group g holds message t[0]@7.'],
  [1, '', 'Released message t[0]@7 for group g.'],
  [3, '', 'Released message t[0]@7 and 2 later messages of its message group for group g.'],
  [3, ' --json', '{"group":"g","topic":"t","queueId":0,"offset":7,"released":3}'],
])('a release of %i messages%s is reported', async (released, flags, line) => {
  vi.spyOn(AdminClient.prototype, 'call').mockResolvedValue({ released })
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  const group = new Command()
  addGroupRelease(group)
  await group.parseAsync(`release g --topic t --queue 0 --offset 7${flags}`.split(' '), { from: 'user' })
  expect(write).toHaveBeenCalledWith(`${line}\n`)
})
