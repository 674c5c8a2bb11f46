/** The commands about subscriptions, against a simulated broker whose topic `t` keeps three unconsumed messages. */
import { Command } from 'commander'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { parseTagFilter } from '../../../src/broker/filter/tag-filter.ts'
import { storedName } from '../../../src/base/text/display-names.ts'
import { addGroupCommand } from '../../../src/cli/consumers/group-command.ts'
import { addSubscriptionCommand } from '../../../src/cli/consumers/subscription-command.ts'
import { addConsumeCommand } from '../../../src/cli/messages/consume-command.ts'
import { addTopicCommand } from '../../../src/cli/topics/topic-command.ts'
import * as confirmation from '../../../src/cli/input/confirmation.ts'
import { FailoverClient } from '../../../src/client/tools/failover-client.ts'
import { MessagingClient } from '../../../src/client/tools/messaging.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import { RetentionWorld } from '../../broker/support/retention-world.ts'
import { type SimAdmin, simAdmin } from '../../support/simulated/sim-admin.ts'
import { requestKey } from '../../support/simulated/sim-broker.ts'
import { SimFacade } from '../../support/simulated/sim-facade.ts'

let world: RetentionWorld
let admin: SimAdmin

beforeEach(async () => {
  world = await RetentionWorld.start()
  const { sim } = world
  const facade = new SimFacade(sim)
  admin = await simAdmin(sim, facade)
  facade.add(admin.methods)
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  await sim.send('t', ['one', 'two', 'three'])
  vi.spyOn(MessagingClient.prototype, 'receive').mockRejectedValue(new Error('a receive'))
  vi.spyOn(MessagingClient.prototype, 'close').mockResolvedValue()
  vi.spyOn(FailoverClient.prototype, 'call').mockImplementation(async (name, request) => {
    const call = callsOf('dledger.v1.Admin')[name] ?? callsOf('dledger.v1.Query')[name]
    const [response] = await sim
      .finish(facade.call(call.path, call.request.encode(request)))
      .catch((error) => {
        throw error.cause ?? error
      })
    return call.response.decode(Buffer.from(response))
  })
})
afterEach(() => {
  vi.restoreAllMocks()
  return admin.close()
})

async function run(line: string): Promise<string> {
  let output = ''
  const record = (text: string | Uint8Array): boolean => Boolean((output += String(text)))
  for (const stream of [process.stdout, process.stderr]) vi.spyOn(stream, 'write').mockImplementation(record)
  const program = new Command().exitOverride()
  for (const add of [addSubscriptionCommand, addTopicCommand, addGroupCommand, addConsumeCommand])
    add(program)
  await program.parseAsync(line.split(' '), { from: 'user' })
  return output
}

test('create says what is owed and kept, and the lists and descriptions show the subscription', async () => {
  expect(await run('subscription create new t')).toMatch(/Created consumer group new[^]*owed 3 messages/)
  expect(await run('subscription create new t')).toContain('already subscribes')
  expect(await run('subscription create g fill --from now')).toContain('topic update fill --keep-unconsumed')
  const { subscriptions, next } = JSON.parse(await run('subscription list --limit 1 --json'))
  expect(subscriptions).toMatchObject([{ group: 'g', start: 'latest' }])
  expect(await run(`subscription list --cursor ${next}`)).toMatch(/^GROUP.*\nnew +t +3 .*never.*\n$/)
  expect(await run('subscription describe new t')).toMatch(/Last used: +never/)
  expect(await run('topic describe t')).toMatch(/wait for a first reader: 3[^]*\nnew +t +3 /)
  expect(await run('group delete new --yes')).toMatch(/3 unconsumed messages[^]*subscriptions.* 1 topic: t/)
})

test('delete shows its effect first, and deletes only when confirmed', async () => {
  await world.sim.finish(world.sim.receive())
  expect(await run('subscription delete g t --dry-run')).toMatch(
    /not consumed 3 messages[^]*releases 0[^]*keeps up to 3 for the next[^]*consumers are running/,
  )
  await expect(run('subscription delete g t')).rejects.toThrow('--yes')
  expect(world.machine.subscriptions.count).toBe(1)
  expect(JSON.parse(await run('subscription delete g t --yes --json'))).toMatchObject({
    deleted: true,
    keptForNext: 3,
  })
  expect([world.machine.subscriptions.count, world.machine.counts.groups]).toEqual([0, 1])
})

test.each(['', ' --no-ack'])('"consume t%s" shows messages, and writes nothing to the log', async (flags) => {
  const { appliedIndex } = world.machine
  expect(await run(`consume t -n 2${flags}`)).toMatch(
    /queue 0 offset 0.*\none\nqueue 0 offset 1.*\ntwo\n2 messages shown/,
  )
  expect(world.machine.appliedIndex).toBe(appliedIndex)
})

test.each(['g', 'missing'])('consume --no-ack with group %s is a real receive', async (group) => {
  await expect(run(`consume t -g ${group} --no-ack`)).rejects.toThrow('a receive')
})

test('delete counts the dead letters that only this subscription keeps', async () => {
  const { sim } = world
  for (const { receipt } of await sim.finish(sim.receive())) {
    const request = { requestKey: requestKey(), clientId: 'client', group: 'g', topic: 't', messageId: '' }
    await sim.finish(sim.broker.deadLetters.forward({ ...request, receipt }))
  }
  expect(await run('subscription delete g t --dry-run')).toMatch(/dead letters.*: 3\./)
  await run('subscription create g fill')
  expect(await run('subscription delete g fill --dry-run')).not.toContain('dead letters')
  await sim.finish(sim.admin.updateTopic({ name: 'fill', keepUnconsumed: true }))
  expect(await run('subscription delete g t --dry-run')).not.toContain('dead letters')
})

test('looking at a held message below the first offset warns of no deletion', async () => {
  const { sim } = world
  await world.consume()
  await sim.send('t', ['held', 'acknowledged', 'acknowledged too'])
  await world.ack((await sim.finish(sim.receive())).slice(1))
  await sim.finish(sim.admin.updateTopic({ name: 't', retentionMs: 1_000 }))
  await world.retain()
  expect(world.machine.queue(1)?.minOffset).toBe(6)
  expect(await run('consume t -n 1')).toMatch(/^queue 0 offset 3.*\nheld\n/)
})

test('topic describe counts the messages that matched no subscription', async () => {
  await run('subscription create ns%red t --from latest')
  await world.sim.send('t', ['four', 'five'], 'blue')
  await world.consume({ group: 'ns%red', filter: parseTagFilter('red') })
  await world.retain()
  expect(await run('topic describe t')).toMatch(
    /first reader: 3\.\n.*no subscription.*: 2\.[^]*\nns%red +t +0 /,
  )
})

test('create does not promise to keep messages that were released before it', async () => {
  await world.consume()
  await world.retain()
  await world.sim.send('t', ['four'])
  expect(await run('subscription create late t --from earliest')).toMatch(
    /owed 4 messages[^]*3 of them were released earlier/,
  )
  expect(await run('subscription describe g t')).not.toContain('released earlier')
})

test('delete refuses a confirmation that was given for a deletion that released nothing', async () => {
  await run('subscription create late t --from latest')
  await world.consume()
  const call = vi.spyOn(FailoverClient.prototype, 'call')
  const serve = call.getMockImplementation()
  call.mockImplementationOnce(async (...args) => {
    const preview = await serve(...args)
    await world.sim.send('t', ['four'])
    await world.consume()
    return preview
  })
  vi.spyOn(confirmation, 'confirmDeletion').mockResolvedValue(true)
  await expect(run('subscription delete late t')).rejects.toThrow('would now release 1 message')
  expect(world.machine.subscriptions.count).toBe(2)
})

test('list names a topic that does not exist', async () => {
  await expect(run('subscription list --topic tt')).rejects.toThrow('does not exist')
})

test('create gives the name that RocketMQ clients must use for a new group', async () => {
  const group = storedName('shop.billing')
  expect(await run(`subscription create ${group} t`)).toContain(`must use the name ${group}`)
  expect(await run(`subscription create ${group} fill`)).not.toContain('must use')
})

test('delete --json shows its effect before it asks for a confirmation', async () => {
  await run('subscription create g t')
  await expect(run('subscription delete g t --json')).rejects.toThrow('--yes')
  expect(vi.spyOn(process.stderr, 'write').mock.calls.join()).toContain('not consumed 3 messages')
})

test('update shows what a subscription would stop keeping, and changes it only when confirmed', async () => {
  await run('subscription create g t')
  await run('subscription create late t --from latest')
  await world.sim.send('t', ['four'])
  await expect(run('subscription update late t')).rejects.toThrow('--no-keep-unconsumed')
  await world.consume()
  const preview = await run('subscription update late t --no-keep-unconsumed --dry-run')
  expect(preview).toMatch(/not consumed 1 message[^]*releases 1/)
  expect(preview).not.toContain('first reader')
  await expect(run('subscription update late t --no-keep-unconsumed')).rejects.toThrow('--yes')
  expect(await run('subscription list')).toMatch(/\nlate +t +1 +yes /)
  expect(JSON.parse(await run('subscription update late t --no-keep-unconsumed --yes --json'))).toMatchObject(
    {
      updated: true,
      subscription: { kept: false, keepsNothing: true },
    },
  )
  expect(await run('subscription list')).toMatch(/\nlate +t +1 +off /)
  expect(await run('subscription describe late t')).toContain('subscription update late t --keep-unconsumed')
  await world.retain()
  expect(await run('subscription update late t --keep-unconsumed')).toContain(
    '1 of them were released earlier',
  )
})

test('update says that a topic without another keeping subscription waits for a first reader', async () => {
  await run('subscription create g t')
  expect(await run('subscription update g t --no-keep-unconsumed --yes')).toMatch(
    /releases 0[^]*for a first reader[^]*Updated[^]*for a first reader/,
  )
})

test('delete passes on the warning about a broker group that it missed', async () => {
  await run('subscription create g t')
  const call = vi.spyOn(FailoverClient.prototype, 'call')
  const serve = call.getMockImplementation()
  call.mockImplementation(async (name, request) => {
    const response = await serve(name, request)
    return name === 'DeleteSubscription' ? { warnings: ['broker group b is unavailable'] } : response
  })
  expect(await run('subscription delete g t --yes')).toMatch(
    /warning: broker group b is unavailable\nDeleted the subscription/,
  )
})

test('only a topic in the place of the group is reported as swapped arguments', async () => {
  await expect(run('subscription describe t g')).rejects.toThrow('subscription describe g t')
  for (const names of ['g missing', 't fill'])
    await expect(run(`subscription describe ${names}`)).rejects.toMatchObject({
      code: expect.stringMatching(/_NOT_FOUND$/),
      message: expect.not.stringContaining('The group comes first'),
    })
})

test('the preview and the question say that overdue messages are released', async () => {
  await run('subscription create g fill')
  await world.sim.send('fill', ['old', 'older'])
  world.sim.clock.advance(73 * 3_600_000)
  await world.retain()
  const confirm = vi.spyOn(confirmation, 'confirmChange').mockResolvedValue(false)
  const released = /releases 2, .*\n.*2 of them are overdue/
  expect(await run('subscription update g fill --no-keep-unconsumed')).toMatch(released)
  expect(confirm.mock.calls[0]?.[1]).toContain('2 overdue messages')
  expect(await run('subscription delete g fill --dry-run')).toMatch(released)
})
