import { expect, test } from 'vitest'
import { ALLOW_ALL, persistent, SimMqtt } from '../../../support/simulated/sim-mqtt.ts'

/** A subscriber on a member of its own that acknowledges nothing by itself. */
async function subscribed(version: 4 | 5 = 5) {
  const mqtt = await SimMqtt.start()
  const publisher = await mqtt.connect()
  const at = mqtt.addHolder()
  const first = await mqtt.connect({ ...persistent('c'), at, version })
  first.acknowledges = false
  await first.subscribe('a', { qos: 2 })
  return { mqtt, publisher, at, first }
}

test.each([4, 5] as const)(
  'a successor repeats the open steps with their packet ids, in order (level %i)',
  async (version) => {
    const { mqtt, publisher, first } = await subscribed(version)
    for (const [at, qos] of ([1, 1, 2, 2] as const).entries())
      await publisher.publish('a', String(at), { qos })
    await first.receive(4)
    const ids = first.messages.map(({ messageId }) => messageId)
    first.send({ cmd: 'puback', messageId: ids[0] }, { cmd: 'pubrec', messageId: ids[2] })
    await first.next('pubrel')
    await mqtt.run(3_000, 100)
    expect(first.messages).toHaveLength(4)
    first.drop()
    for (const qos of [0, 1] as const) await publisher.publish('a', `offline ${qos}`, { qos })
    const second = mqtt.open({ version })
    second.acknowledges = false
    expect(await second.connect(persistent('c'))).toMatchObject({ sessionPresent: true })
    expect(await second.receive(3)).toEqual(['1', '3', 'offline 1'])
    expect(second.inbox).toMatchObject([
      { cmd: 'publish', messageId: ids[1], dup: true },
      { cmd: 'pubrel', messageId: ids[2] },
      { cmd: 'publish', messageId: ids[3], dup: true },
      { cmd: 'publish', dup: false },
    ])
  },
)

test("what is sent again is bounded by the new connection's Receive Maximum", async () => {
  const { mqtt, publisher, first } = await subscribed()
  for (const payload of 'abc') await publisher.publish('a', payload)
  await first.receive(3)
  const second = mqtt.open()
  second.acknowledges = false
  await second.connect(persistent('c', { receiveMaximum: 2 }))
  await mqtt.run(100)
  expect(second.payloads).toEqual(['a', 'b'])
  second.send({ cmd: 'puback', messageId: second.messages[0]?.messageId })
  expect(await second.receive(3)).toEqual(['a', 'b', 'c'])
})

test('a repeated message that is acknowledged is not repeated at the next resumption', async () => {
  const { mqtt, publisher, first } = await subscribed()
  await publisher.publish('a', 'repeated')
  await first.receive(1)
  await first.disconnect()
  const second = await mqtt.connect(persistent('c'))
  expect(await second.receive(1)).toEqual(['repeated'])
  await second.disconnect()
  const third = await mqtt.connect(persistent('c'))
  await publisher.publish('a', 'next')
  expect(await third.receive(1)).toEqual(['next'])
})

test('a takeover records what the old connection had acknowledged', async () => {
  const { mqtt, publisher, first } = await subscribed()
  first.acknowledges = true
  await publisher.publish('a', 'done')
  await first.receive(1)
  const second = await mqtt.connect(persistent('c'))
  expect(await first.ended()).toBe(0x8e)
  await publisher.publish('a', 'next')
  expect(await second.receive(1)).toEqual(['next'])
})

test.each([0, 1, 2, 3])('QoS 2 arrives once if the member dies after %i steps', async (steps) => {
  const { mqtt, publisher, at, first } = await subscribed()
  if (steps === 0) at.link = 'down'
  await publisher.publish('a', 'once', { qos: 2 })
  const messageId = steps > 0 ? (await first.next('publish')).messageId : undefined
  if (steps > 1) {
    first.send({ cmd: 'pubrec', messageId })
    await first.next('pubrel')
  }
  at.link = 'down'
  if (steps !== 2) first.send({ cmd: steps === 3 ? 'pubcomp' : 'pubrec', messageId: messageId ?? 1 })
  const second = await mqtt.connect(persistent('c'))
  await mqtt.run(300)
  const publish = { cmd: 'publish', dup: steps === 1, ...(steps === 1 && { messageId }) }
  expect(second.inbox).toMatchObject(
    steps < 2 ? [publish, { cmd: 'pubrel' }] : [{ cmd: 'pubrel', messageId }],
  )
  expect(first.kinds).not.toContain('pubrel')
})

test('QoS 1 is not lost when the member dies before its report', async () => {
  const { mqtt, publisher, at, first } = await subscribed()
  await publisher.publish('a', 'kept')
  await first.receive(1)
  at.link = 'down'
  expect(await (await mqtt.connect(persistent('c'))).receive(1)).toEqual(['kept'])
})

test('a delivery that has begun is completed after its message has expired', async () => {
  const { mqtt, publisher, first } = await subscribed()
  await publisher.publish('a', 'begun', { properties: { messageExpiryInterval: 1 } })
  await first.receive(1)
  first.drop()
  await mqtt.run(3_000, 100)
  expect(await (await mqtt.connect(persistent('c'))).receive(1)).toEqual(['begun'])
})

test('a session ends at a clean start, at its expiry, and when DISCONNECT sets the expiry to 0', async () => {
  const mqtt = await SimMqtt.start()
  const visit = async (options = {}, sessionExpiryInterval?: number): Promise<boolean> => {
    const client = mqtt.open()
    const { sessionPresent } = await client.connect({
      ...persistent('c', { sessionExpiryInterval: 2 }),
      ...options,
    })
    await client.disconnect(
      sessionExpiryInterval === undefined ? {} : { properties: { sessionExpiryInterval } },
    )
    return sessionPresent
  }
  expect([
    await visit(),
    await visit(),
    await visit({ clean: true }),
    await visit({}, 0),
    await visit(),
  ]).toEqual([false, true, false, true, false])
  await mqtt.run(2_500, 100)
  expect([await visit({ properties: {} }), await visit()]).toEqual([false, false])
})

test('a stored subscription that is no longer allowed is kept at resumption, and delivers nothing', async () => {
  const { mqtt, publisher, first } = await subscribed()
  await first.disconnect()
  await publisher.publish('a', 'secret')
  const subscribeFault = () => ({ reason: 'notAuthorized', text: 'no' }) as const
  const at = mqtt.addHolder({ authenticate: async () => ({ ...ALLOW_ALL, subscribeFault }) })
  const second = await mqtt.connect({ ...persistent('c'), at })
  expect(await second.unsubscribe('a')).toBe(0)
  expect(second.messages).toEqual([])
})
