/** MQTT and AMQP clients in the list of all clients. */
import { expect, onTestFinished, test } from 'vitest'
import { visibleClients } from '../../src/frontends/admin/clients-service.ts'
import { ClientAdmin, type ClientSource, ALL_CLIENTS } from '../../src/admin/client-admin.ts'
import { replicatedClient } from '../../src/admin/replicated-clients.ts'
import { amqpClients } from '../../src/frontends/amqp/admin/clients.ts'
import type { Permission } from '../../src/auth/permission.ts'
import { grants } from '../../src/auth/policy.ts'
import { groupSettingsIn } from '../../src/base/attributes/group.ts'
import { nodeId } from '../../src/base/brand.ts'
import { entryOf } from '../auth/support/world.ts'
import { SimEndpoint } from '../support/simulated/sim-amqp-endpoint.ts'
import { groupRequest } from '../support/simulated/sim-broker.ts'
import { testCalls } from '../support/simulated/test-calls.ts'

async function start(...more: ClientSource[]) {
  const amqp = await SimEndpoint.start()
  const { broker, clock, logger } = amqp.sim
  onTestFinished(() => broker.close())
  const ownId = nodeId(1)
  const calls = testCalls({ clock, leader: () => ownId })
  const sources = () => [...more, amqpClients(broker.machine, 'group')]
  const refusals = []
  const admin = new ClientAdmin({
    ownId,
    members: () => [ownId],
    broker,
    sources,
    refusals: () => refusals,
    calls,
    clock,
    logger,
  })
  const session = await amqp.session({ containerId: 'shop' })
  for (const address of ['orders.in', 'payroll']) await session.receiver(address)
  return {
    amqp,
    admin,
    refusals,
    list: (filters = {}) => amqp.sim.finish(admin.list({ ...ALL_CLIENTS, ...filters })),
  }
}

test('a JMS consumer is a client of its group, and a browser is not', async () => {
  const { amqp, admin, list } = await start()
  await (await amqp.session()).receiver({ address: 'payroll', distributionMode: 'copy' })
  const group = 'JMS_QUEUE_payroll'
  expect((await list({ group })).clients).toMatchObject([{ clientId: 'shop', protocol: 'amqp' }])
  expect(await amqp.sim.finish(admin.deleteGroup(group, true, async () => undefined))).toEqual([
    expect.stringContaining('1 connected client (shop)'),
  ])
  await expect(amqp.sim.finish(admin.reconnect('shop'))).rejects.toThrow('uses AMQP')
})

test('neither the rows nor a filter reveal a destination that the caller may not list', async () => {
  const { list } = await start()
  const caller = {
    may: (permission: Permission) => grants([entryOf('List Topic:orders*')], 'main', permission),
  }
  const shown = JSON.stringify(visibleClients(await list(), caller, ALL_CLIENTS))
  expect([shown.includes('orders'), shown.includes('payroll')]).toEqual([true, false])
  const request = { ...ALL_CLIENTS, topic: 'payroll' }
  expect(visibleClients(await list(request), caller, request).clients).toEqual([])
})

test('100,000 devices fill one page, displace no other client, and can each be found', async () => {
  const { list } = await start({
    type: 'replicated',
    protocol: 'mqtt',
    has: () => false,
    *list() {
      for (let n = 0; n < 100_000; n++)
        yield replicatedClient('mqtt', 'group/1', 'group', {
          clientId: `car-${n}`,
          address: '',
          group: '',
          subscriptions: [],
          connectedMs: 0,
        })
    },
  })
  const { clients, omitted } = await list()
  expect([clients.length, omitted]).toEqual([1_002, [{ group: '', count: 99_000 }]])
  expect((await list({ clientId: 'car-99999' })).clients).toHaveLength(1)
})

test('the refusals of a group are gathered from all members that answer', async () => {
  const { sim } = (await start()).amqp
  const { broker, clock, logger } = sim
  const members = () => [1, 2, 3].map(nodeId)
  const running = [1, 2].map((id) =>
    testCalls({ id, clock, leader: () => 1, route: ({ to }) => running[Number(to) - 1] }),
  )
  const admins = running.map((calls, at) => {
    const ownId = nodeId(at + 1)
    const refusals = (group: string) => [
      { user: '', address: 'h', code: 'FORBIDDEN', reason: `${group} at ${ownId}`, ageMs: 0 },
    ]
    return new ClientAdmin({ ownId, members, broker, sources: () => [], refusals, calls, clock, logger })
  })
  for (const admin of admins) {
    expect(await sim.finish(admin.list({ ...ALL_CLIENTS, group: 'g' }))).toMatchObject({
      refusals: [{ reason: 'g at 1' }, { reason: 'g at 2' }],
      unreachable: [3],
    })
    expect((await sim.finish(admin.list(ALL_CLIENTS))).refusals).toEqual([])
  }
})

test('the refusal of a pause is listed only after the pause, and only while the group has no client', async () => {
  const { amqp, refusals, list } = await start()
  const refusal = { user: '', address: 'h', code: 'FORBIDDEN', reason: 'paused', ageMs: 0 }
  refusals.push({ ...refusal, isPaused: true })
  expect((await list({ group: 'JMS_QUEUE_payroll' })).refusals).toEqual([])
  const { sim } = amqp
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'default', 0, 3)))
  expect((await list({ group: 'g' })).refusals).toEqual([refusal])
  await sim.finish(sim.admin.updateGroup({ name: 'g', ...groupSettingsIn({ paused: true }) }))
  expect((await list({ group: 'g' })).refusals).toEqual([])
})
