import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { authenticateCall } from '../../../../src/auth/grpc-caller.ts'
import { onGroup, onTopic, type Permission } from '../../../../src/auth/permission.ts'
import { adminHandlers } from '../../../../src/frontends/classic/admin/admin-handlers.ts'
import type { AdminContext } from '../../../../src/frontends/classic/admin/context.ts'
import { commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { RequestCode, requestName } from '../../../../src/frontends/classic/codes.ts'
import { copyHandlers } from '../../../../src/frontends/classic/producer/copies.ts'
import type { MemberRoutes } from '../../../../src/frontends/classic/names/member-routes.ts'
import { routeHandlers } from '../../../../src/frontends/classic/names/route-handlers.ts'
import { producerHandlers } from '../../../../src/frontends/classic/producer/handlers.ts'
import type { ProducerOptions } from '../../../../src/frontends/classic/producer/options.ts'
import { Caller } from '../../../../src/frontends/classic/server/access.ts'
import { World } from '../../../auth/support/world.ts'
import { ConsumerHarness, FakeConnection } from '../consumer/harness.ts'
import { testCalls } from '../../../support/simulated/test-calls.ts'

/** The caller of a request that has been allowed with `needs`. */
function allowed(entries: readonly string[], needs: readonly Permission[], world = new World()): Caller {
  world.put('ann', entries)
  const caller = new Caller(world.control, authenticateCall(world.control, world.call('ann')), '10.0.0.1', 10)
  caller.authorize(() => needs, commandOf({ code: 10 }), false)
  return caller
}

const consumes = (group: string) => [
  onGroup(group, 'Sub'),
  onTopic('t', 'Sub'),
  onTopic(`%RETRY%${group}`, 'Sub'),
]

test.each([
  ['a send without Create', [], [onTopic('t', 'Pub')], true],
  ['a send to a name with % without Create', [], [onTopic('%t', 'Pub')], true],
  ['a send with AutoCreate', ['AutoCreate Topic:t'], [onTopic('t', 'Pub')], false],
  [
    'a send with AutoCreate and a Deny of Create',
    ['AutoCreate *', '!Create Topic:t'],
    [onTopic('t', 'Pub')],
    true,
  ],
  ['a send with Create', ['Create Topic:t'], [onTopic('t', 'Pub')], false],
  ['a consumer with Create on its topic only', ['Create Topic:*'], consumes('g'), true],
  ['a consumer of a group with % without Create', ['Create Topic:*'], consumes('%g'), true],
  ['a consumer with Create on its group only', ['Create Group:g'], consumes('g'), false],
])('%s: whether it is confined', (_, entries, needs, isConfined) => {
  expect(allowed(['Pub,Sub *', ...entries], needs).isConfined).toBe(isConfined)
})

test('a refusal names a topic that the server looked up only to a user who may list it, and always to the audit log', () => {
  const world = new World()
  const require = (entries: readonly string[]) => () =>
    allowed(entries, [], world).require(onTopic('secret', 'Pub'))
  expect(require([])).toThrow('user "ann" lacks the permission Pub on the topic of this request')
  expect(world.records).toMatchObject([{ resource: 'Topic:secret' }])
  expect(require(['List Topic:*'])).toThrow('Pub on Topic:secret')
})

test('a long poll is refused at its end if its permission was withdrawn meanwhile', () => {
  const world = new World()
  const caller = allowed(['Sub Topic:t'], [onTopic('t', 'Sub')], world)
  caller.review()
  world.put('ann', [])
  expect(() => caller.review()).toThrow(expect.objectContaining({ code: 'FORBIDDEN' }))
})

test('a member that may have missed a revocation refuses retryably', () => {
  const world = new World()
  world.isCurrent = false
  expect(() => allowed(['Pub Topic:t'], [onTopic('t', 'Pub')], world)).toThrow(
    expect.objectContaining({ code: 'NO_LEADER' }),
  )
})

test('a user who administers only a topic cannot evade its quota with copies', () => {
  const handler = copyHandlers({} as ProducerOptions).find(({ code }) => code === RequestCode.COPY_MESSAGES)
  const command = commandOf({ code: RequestCode.COPY_MESSAGES, fields: { topic: 't' } })
  const needs = typeof handler?.permissions === 'function' ? handler.permissions(command) : []
  expect(() => allowed(['All Topic:t'], needs)).toThrow('Update on Cluster')
  expect(() => allowed(['All Topic:t', 'Update Cluster:*'], needs)).not.toThrow()
})

test('the reference lists exactly the requests that are served, and marks the audited ones', async () => {
  const group = await ConsumerHarness.start()
  const parts = { broker: group.sim.broker, clock: group.sim.clock, links: { calls: testCalls() } }
  const served = [
    ...group.member(1).handlers,
    ...routeHandlers({} as MemberRoutes),
    ...producerHandlers(parts as unknown as ProducerOptions),
    ...adminHandlers({ ...parts, admin: {} } as unknown as AdminContext),
  ].flatMap((one) =>
    one.at === 'member' || (one.at === 'leader' && one.permissions === 'internal')
      ? []
      : `\`${requestName(one.code)}\`${one.at === 'service' || one.change === undefined ? '' : ' ●'}`,
  )
  const reference = readFileSync(
    new URL('../../../../docs/reference/permissions.md', import.meta.url),
    'utf8',
  )
  const section = reference.split('\n## ').find((one) => one.startsWith('Remoting requests')) ?? ''
  const listed = section.split('\n').flatMap((row) => row.split('|')[2]?.match(/`\w+`(?: ●)?/g) ?? [])
  expect(listed.sort()).toEqual(served.sort())
})

test('a refused heartbeat is remembered for its group', async () => {
  const group = await ConsumerHarness.start()
  await expect(group.heartbeat(new FakeConnection(), 'c', { groupName: 'a b' })).rejects.toMatchObject({
    code: 'ILLEGAL_GROUP',
  })
  expect(group.audit.recent.of('a b')).toMatchObject([{ code: 'ILLEGAL_GROUP' }])
})
