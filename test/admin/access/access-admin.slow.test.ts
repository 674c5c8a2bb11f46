import { describe, expect, test } from 'vitest'
import { AccessAdmin } from '../../../src/admin/access/access-admin.ts'
import { type ChangeRequest, commandOf } from '../../../src/admin/access/access-changes.ts'
import { encodeCommand, encodeSend } from '../../../src/broker/machine/index.ts'
import { Aborter } from '../../../src/base/signal.ts'
import type { Calls } from '../../../src/routing/calls/calls.ts'
import { bodyText, message, SimBroker, type SimBrokerOptions } from '../../support/simulated/sim-broker.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'

const ROOT = { accessKey: 'root', secretKey: 'secret-root' }

interface Scene {
  readonly sim: SimBroker
  readonly admin: AccessAdmin
  readonly change: (request: ChangeRequest) => Promise<unknown>
}

/** Every change reaches the leader twice, as JSON, as it does after an unknown outcome. */
async function start(options: SimBrokerOptions = {}): Promise<Scene> {
  const sim = await SimBroker.start({ firstUser: () => ROOT, ...options })
  const calls: Calls = testCalls({
    clock: sim.clock,
    leader: () => 2,
    route: async ({ kind, body }) => {
      await calls.registry.answer({ group: 'a', id: 1 }, kind, body, new Aborter())
      return calls
    },
  })
  const admin: AccessAdmin = new AccessAdmin({
    view: sim.broker.machine,
    log: sim.broker.log,
    calls,
    caughtUp: () => Promise.resolve(),
    serving: () => Promise.resolve({ serving: [1], unreachable: [] }),
    clusterName: () => 'main',
    clock: sim.clock,
  })
  return { sim, admin, change: (request) => sim.finish(admin.change(request)) }
}

function create(name: string, requestId = ''): ChangeRequest {
  return { change: 'createUser', name, secretKey: 'secret-0', type: '', disabled: false, requestId }
}

function update(name: string, more: object): ChangeRequest {
  return { change: 'updateUser', name, type: '', retirePreviousSecret: false, requestId: '', ...more }
}

function set(user: string, resources: readonly string[], sourceIps: readonly string[] = []): ChangeRequest {
  const entries = resources.map((resource) => ({
    resource,
    actions: ['sub', 'PUB'],
    sourceIps,
    decision: '',
  }))
  return { change: 'setPolicy', user, entries, requestId: '' }
}

test('a user is described with the origins of the requested consumer groups', async () => {
  const { admin, change } = await start()
  await change(create('ann'))
  expect((await admin.getUser('ann', ['JMS_QUEUE_q', 'unknown'])).origins).toEqual([
    { group: 'JMS_QUEUE_q', jms: true, topics: ['q'], owner: '' },
  ])
})

describe('changes', () => {
  test('a deletion that is forwarded twice succeeds, and a new request for it does not', async () => {
    const { change } = await start()
    await change(create('ann'))
    await change({ change: 'deleteUser', name: 'ann', requestId: '' })
    await expect(change({ change: 'deleteUser', name: 'ann', requestId: '' })).rejects.toMatchObject({
      code: 'USER_NOT_FOUND',
      outcome: 'none',
    })
  })

  test('a request id suppresses only a request with the same contents', async () => {
    const { admin, change } = await start()
    await change(create('ann', 'id'))
    await change({ change: 'deleteUser', name: 'ann', requestId: 'id' })
    await change(create('ann', 'id'))
    await change(create('bob', 'id'))
    expect((await admin.listUsers()).map(({ name }) => name)).toEqual(['bob', 'root'])
  })

  test.each([
    [create('a'.repeat(70_000)), /1 to 64 characters/],
    [create('ann', 'i'.repeat(129)), /request id/],
    [update('root', { secretKey: 'secret-'.repeat(10_000) }), /1 to 256 characters/],
    [update('root', { secretKey: '' }), /1 to 256 characters/],
    [update('root', { secretKey: 'secret-1', graceMs: 2 ** 63 }), /366 days/],
    [update('root', { graceMs: 5 }), /needs a new secret key/],
    [update('root', { secretKey: 'secret-1', retirePreviousSecret: true }), /grace period of 0/],
    [update('root', { type: 'admin' }), /Super, Normal/],
    [set('root', ['orders']), /TYPE:NAME/],
    [set('root', ['Topic:a'], ['10.0.0.0/33']), /0 to 32/],
  ])('invalid request %# is rejected before the log, without its secret', async (request, reason) => {
    const { sim, change } = await start()
    const before = sim.log.lastIndex
    const error = await change(request).catch((thrown: unknown) => thrown)
    expect(error).toMatchObject({ code: 'BAD_REQUEST', message: expect.stringMatching(reason) })
    expect(String(error)).not.toContain('secret-')
    expect(sim.log.lastIndex).toBe(before)
  })

  test('an Mqtt resource is set and deleted', async () => {
    const { admin, change } = await start()
    const resources = ['Mqtt:cars/${clientId}/*']
    const removal: ChangeRequest = {
      change: 'deletePolicy',
      user: 'ann',
      resources,
      decision: '',
      requestId: '',
    }
    await change(create('ann'))
    await change(set('ann', resources))
    expect((await admin.getUser('ann')).entries).toMatchObject([{ resource: resources[0] }])
    await change(removal)
    expect((await admin.getUser('ann')).entries).toEqual([])
  })

  test('users can be changed while the disk guard refuses sends', async () => {
    const { sim, change } = await start({ diskReserveBytes: Number.MAX_SAFE_INTEGER })
    await expect(sim.send('t', ['a'])).rejects.toMatchObject({ code: 'DISK_FULL' })
    await change(create('ann'))
    expect(sim.broker.users.user('ann')).toBeDefined()
  })
})

describe('reads', () => {
  test('entries are returned in canonical notation, and no result or log line has a secret', async () => {
    const { sim, admin, change } = await start()
    await change(create('ann'))
    await change(update('ann', { secretKey: 'secret-1' }))
    await change(set('ann', ['topic:a*'], ['::FFFF:10.0.0.0/104', '2001:DB8:0::1']))
    const detail = await admin.getUser('ann')
    expect(detail.entries).toEqual([
      {
        resource: 'Topic:a*',
        actions: ['Pub', 'Sub'],
        sourceIps: ['10.0.0.0/8', '2001:db8::1'],
        decision: 'Allow',
      },
    ])
    const results = [detail, await admin.listUsers(), await admin.listPolicies({ user: '', after: '' })]
    expect(JSON.stringify([results, sim.logger])).not.toContain('secret-')
  })

  test('messages that share a log entry with a secret are delivered without it', async () => {
    const { sim } = await start()
    await sim.finish(sim.admin.createTopic('t', 1, 1))
    const { log, operations } = sim.broker
    const { count, messages, bytes } = message('t', 'before')
    const send = encodeSend(sim.broker.machine.topic('t')?.id ?? 0, count, messages, bytes)
    const commands = [send, encodeCommand(commandOf(create('ann')))]
    const [first, second] = await sim.finish(Promise.all(commands.map((command) => log.propose(command))))
    expect(second?.index).toBe(first?.index)
    await sim.finish(operations.send(message('t', 'after')))
    const received = await sim.finish(sim.receive())
    expect(received.map(bodyText)).toEqual(['before', 'after'])
    expect(Buffer.concat(received.map(({ stored }) => stored)).includes('secret-')).toBe(false)
  })

  test('a long list of policies continues after its last user', async () => {
    const { admin, change } = await start()
    const resources = Array.from({ length: 300 }, (_, n) => `Topic:t${n}`)
    for (const name of ['c', 'a', 'b']) {
      await change(create(name))
      await change(set(name, resources))
    }
    const pages = await Promise.all(['', 'b'].map((after) => admin.listPolicies({ user: '', after })))
    expect(pages).toMatchObject([
      { policies: [{ user: 'a' }, { user: 'b' }], more: true },
      { policies: [{ user: 'c' }], more: false },
    ])
  })
})

describe('the leader', () => {
  test('reports an unusable first user in its log, and stores a corrected one', async () => {
    let accessKey = 'not valid'
    const { sim } = await start({ firstUser: () => ({ ...ROOT, accessKey }) })
    expect(JSON.stringify(sim.logger)).toContain('could not store the first user')
    accessKey = 'root'
    await sim.run(1_500)
    expect(sim.broker.users.user('root')).toBeDefined()
  })

  test('does not bring back a first user that was deleted', async () => {
    const { sim, change } = await start()
    await change({ ...create('ops'), type: 'Super' } as ChangeRequest)
    await change({ change: 'deleteUser', name: 'root', requestId: '' })
    await sim.finish(sim.broker.close())
    const next = await start({ after: sim })
    await next.sim.run(1_500)
    expect((await next.admin.listUsers()).map(({ name }) => name)).toEqual(['ops'])
  })

  test('deletes a previous secret when its grace period ends, which signals a change', async () => {
    const { sim, change } = await start()
    await change(update('root', { secretKey: 'secret-1', graceMs: 3_000 }))
    const seen: unknown[] = []
    const stop = sim.broker.users.onChange(() => seen.push(sim.broker.users.user('root')?.previousSecret))
    await sim.run(2_500)
    expect(seen).toEqual([])
    await sim.run(3_000)
    stop()
    await change(create('ann'))
    expect(seen).toEqual([undefined])
  })
})
