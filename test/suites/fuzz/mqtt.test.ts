/** Whole MQTT connections under arbitrary input, and the memory of idle ones. */
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import * as fc from 'fast-check'
import { generate } from 'mqtt-packet'
import { expect, test } from 'vitest'
import { onDefect } from '../../../src/base/health/defects.ts'
import { clientMemoryOf } from '../../../src/core/holder/connection-memory.ts'
import { ByteBudget } from '../../../src/rpc/limits/byte-budget.ts'
import { QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import { chunking, connects, damage, requests } from '../../support/clients/mqtt-packets.ts'
import { SimMqtt } from '../../support/simulated/sim-mqtt.ts'

const PEER = { host: '127.0.0.1', port: 1, isTls: false, certificateName: undefined }
const nothing = (): void => undefined

test('arbitrary input costs only its own connection, and leaves nothing behind', async () => {
  const defects: unknown[] = []
  const stop = onDefect((error) => defects.push(error))
  const mqtt = await SimMqtt.start()
  const budget = new ByteBudget(1 << 24, mqtt.sim.clock, new QuietLogger())
  const { holder } = mqtt.addHolder({ memory: clientMemoryOf(budget) })
  const bystander = await mqtt.connect()
  await bystander.subscribe('$bystander/alive')
  const streams = fc.constantFrom(4 as const, 5 as const).chain((version) =>
    fc
      .tuple(
        connects(version),
        fc.array(requests(version), { maxLength: 12 }),
        fc.option(damage, { freq: 2 }),
        fc.uint8Array(),
        chunking,
      )
      .map(([connect, packets, damaged, noise, cut]) => {
        const bytes = Buffer.concat(
          [connect, ...packets].map((packet) => generate(packet, { protocolVersion: version })),
        )
        return cut(Buffer.concat([damaged?.(bytes) ?? bytes, noise]))
      }),
  )
  let rounds = 0
  await fc.assert(
    fc.property(
      fc.array(streams, { minLength: 1, maxLength: 3 }),
      fc.integer({ min: 1, max: 8 }),
      async (inputs, pace) => {
        let ends = 0
        const connections = inputs.map(() =>
          holder.accept({
            peer: PEER,
            isBlocked: false,
            write: nothing,
            pause: nothing,
            resume: nothing,
            end: () => ends++,
          }),
        )
        for (let at = 0; inputs.some((chunks) => at < chunks.length); at++) {
          for (const [which, chunks] of inputs.entries())
            connections[which]?.received(chunks[at] ?? Buffer.alloc(0))
          if (at % pace === 0 && at < 20) await mqtt.run(10)
        }
        for (const connection of connections) connection.closed()
        await mqtt.until('all are closed', () => holder.connectionCount === 1)
        expect(await bystander.publish('$bystander/alive', '')).toBe(0)
        await bystander.receive(++rounds)
        expect([defects, ends, budget.usedBytes]).toEqual([[], inputs.length, 0])
      },
    ),
    { numRuns: 300 },
  )
  stop()
  expect(mqtt.sim.broker.machine.mqtt.byConnection.size).toBe(1)
  expect([...holder.counters.ended.keys()]).toEqual(
    expect.arrayContaining(['malformed', 'protocolError', 'disconnect', 'lost']),
  )
  expect(holder.counters.ended.has('implementationError')).toBe(false)
  expect(holder.counters.published).toBeGreaterThan(2 * rounds)
})

test('an idle connection with a subscription and its rows take under 12 KB, whatever its packets came in', async () => {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc') as () => void
  const usedBytes = async (): Promise<number> => {
    for (let round = 0; round < 3; round++) {
      collect()
      await settle()
    }
    const { heapUsed, arrayBuffers } = process.memoryUsage()
    return heapUsed + arrayBuffers
  }
  const mqtt = await SimMqtt.start()
  const { holder } = mqtt.addHolder()
  const connections: unknown[] = []
  const add = async (count: number): Promise<void> => {
    for (let at = 0; at < count; at++) {
      const clientId = `device-${connections.length}`
      const packets = Buffer.concat([
        generate({
          cmd: 'connect',
          clientId,
          username: 'user',
          password: Buffer.from('secret'),
          will: { topic: 'will', payload: 'gone' },
        }),
        generate({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'all', qos: 1 }] }),
        Buffer.of(0xc0),
      ])
      const read = Buffer.alloc(64 * 1024)
      const connection = holder.accept({
        peer: PEER,
        isBlocked: false,
        write: nothing,
        pause: nothing,
        resume: nothing,
        end: nothing,
      })
      connection.received(read.subarray(0, packets.copy(read)))
      connections.push(connection)
    }
    await mqtt.until(
      'all have subscribed',
      () => mqtt.sim.broker.machine.mqtt.subscriptions.size === connections.length,
    )
    await mqtt.run(100)
  }
  await add(200)
  const before = await usedBytes()
  await add(1_000)
  const each = ((await usedBytes()) - before) / 1_000
  expect(each).toBeLessThan(12_000)
  expect(holder.connectionCount).toBe(1_200)
})
