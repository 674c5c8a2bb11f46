/** The general commands with a JMS consumer and an MQTT device connected. */
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { TestCluster } from '../../browser/support/cluster.ts'
import { connectApplication, openConsumer, sendTexts } from '../../../support/clients/amqp-application.ts'
import { connectDevice } from '../../../support/clients/mqtt-device.ts'

test('the general commands show all clients, and take and show JMS names', async () => {
  const cluster = await TestCluster.start({
    groups: 2,
    mqtt: true,
    amqp: true,
    config: { amqp: { autoCreateTopics: true } },
  })
  onTestFinished(() => cluster.close())
  const cli = (...args: string[]): Promise<string> => cluster.joined.cli(0, ...args)
  expect(await cli('topic', 'create', 'orders.in', '--type', 'MIXED', '--queues', '1')).toMatch(
    /^Broker groups: [^,]+$/m,
  )
  const device = await connectDevice(cluster.joined.member(0), 'car-3')
  onTestFinished(() => void device.end(true))
  await device.subscribeAsync('cars/3/#')
  const shop = await connectApplication(cluster.joined.member(0), 'shop')
  const consumer = await openConsumer(shop, 'work', { address: 'orders.in' }, 1)
  await sendTexts(shop, 'reports.out', 'a|2Eb', 'two')

  const [clients, summary, group, json, messages] = await Promise.all([
    cli('client', 'list'),
    cli('amqp', 'summary'),
    cli('group', 'describe', 'JMS_QUEUE_orders.in'),
    cli('client', 'list', '--topic', 'orders.in', '--json'),
    cli('message', 'browse', 'reports.out'),
  ])
  expect(clients).toMatch(
    /^car-3 +consumer +- +cars\/3\/# .*\nshop +consumer +JMS_QUEUE_orders\.in +orders\.in /m,
  )
  expect(summary).toMatch(/^Waiting +2$/m)
  expect(group).toMatch(/^[^|]*orders\.in[^|]*$/)
  expect(JSON.parse(json).clients).toMatchObject([{ group: 'JMS_QUEUE_orders|2Ein' }])
  expect(messages).toMatch(/reports\.out\[.* a\|2Eb$/m)

  const [[first]] = await Promise.all([once(consumer, 'message'), sendTexts(shop, 'orders.in', 'one')])
  expect(await cli('trace', '--topic', 'orders.in', '--queue', '0', '--offset', '0')).toMatch(
    /delivered .* shop/,
  )

  first.delivery.modified({ delivery_failed: true })
  consumer.add_credit(1)
  await Promise.all([once(consumer, 'message'), device.subscribeAsync('$share/fleet/cars/#')])
  const [why, share, tail] = await Promise.all([
    cli('group', 'why', 'orders.in'),
    cli('group', 'why', 'fleet'),
    cli('topic', 'tail', 'reports.out', '--from', '2020-01-01T00:00:00Z', '-n', '2'),
  ])
  expect(why).toMatch(/keeps failing: attempt 2 .* delivered to shop/)
  expect(share).toContain('MQTT share fleet: a lag of 0 messages')
  expect(tail).toMatch(/reports\.out\[.* a\|2Eb$/m)
  const remedy = /group skip .*--dead-letter/.exec(why)?.[0] ?? ''
  const release = remedy.replaceAll("'", '').replace('skip', 'release').split(' ').slice(0, -1)
  await expect(cli(...release)).rejects.toThrow('a JMS consumer holds the message')
  expect(await cli(...remedy.replaceAll("'", '').split(' '))).toContain('Dead-lettered')
  expect(
    await cluster.call('dledger.v1.Admin/InspectGroup', { group: 'JMS_QUEUE_orders|2Ein' }),
  ).toMatchObject({ lag: 0, deadLetters: 1 })

  await cluster.call('dledger.v1.Access/CreateUser', {
    name: 'root',
    secretKey: 'secret-of-root',
    type: 'Super',
  })
  await cluster.call('dledger.v1.Access/CreateUser', { name: 'ann', secretKey: 'secret-of-ann' })
  expect(await cli('acl', 'set', 'ann', 'Topic:orders.*', '-a', 'Sub')).toContain('Topic:orders.* (MQTT)')
  expect(await cli('acl', 'check', 'ann', 'Topic:orders|2Ein', '-a', 'Sub')).toContain('is allowed')
  expect(await cli('acl', 'delete', 'ann', 'Topic:orders.*')).toContain('(MQTT), Topic:orders.*')
  expect((await cluster.call('dledger.v1.Access/GetUser', { name: 'ann' })).entries).toEqual([])

  // The API and version 0.2 store only the literal entry, which applies to an MQTT share.
  const entries = [{ resource: 'Group:eu.cars', actions: ['Sub'], sourceIps: [], decision: 'Allow' }]
  await cluster.call('dledger.v1.Access/SetPolicy', { user: 'ann', entries })
  expect(await cli('acl', 'check', 'ann', 'Group:eu.cars', '-a', 'Sub')).toContain('is allowed')
})
