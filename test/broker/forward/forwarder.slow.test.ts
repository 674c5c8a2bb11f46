import { beforeEach, describe, expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { ForwardAdmin } from '../../../src/broker/forward/forward-admin.ts'
import { parseTransactionId } from '../../../src/broker/machine/index.ts'
import { topicOf } from '../../../src/broker/queue/stored-field.ts'
import {
  bodyText,
  delayed,
  groupRequest,
  half,
  SimBroker,
  typed,
} from '../../support/simulated/sim-broker.ts'

const [NORMAL, FIFO, DELAY, TRANSACTION] = [1, 2, 3, 4]

let sim: SimBroker
let forwards: ForwardAdmin

beforeEach(async () => {
  await begin(await SimBroker.start())
})

async function begin(started: SimBroker): Promise<void> {
  sim = started
  forwards = new ForwardAdmin(sim.broker.machine, sim.broker.log)
}

async function topic(name: string, type = NORMAL, queues = 2): Promise<void> {
  await sim.finish(sim.admin.createTopic(name, type, queues))
}

const start = (from: string, to: string, where = 'earliest') =>
  sim.finish(forwards.start({ from, to, start: where }))

/** The bodies of everything that a group can get of a topic, in the order in which it comes. */
async function all(name: string, group = 'reader'): Promise<string[]> {
  const bodies: string[] = []
  for (;;) {
    const messages = await sim.finish(sim.receive({ group, topic: name }))
    if (messages.length === 0) return bodies
    bodies.push(...messages.map(bodyText))
  }
}

const names = (count: number, first = 0) => Array.from({ length: count }, (_, i) => `m${first + i}`)

describe('what comes into a forwarded topic', () => {
  test('comes into the other too, under its name, and stays', async () => {
    await topic('a')
    await topic('b')
    await sim.send('a', names(5))
    await start('a', 'b')
    await sim.run(100)
    await sim.send('a', names(5, 5))
    await sim.run(100)
    expect(forwards.list()).toMatchObject([
      { from: 'a', to: 'b', forwarded: 10, waiting: 0, closedTopic: '' },
    ])
    const [first, ...others] = await sim.finish(sim.receive({ group: 'g', topic: 'b', messagesMax: 32 }))
    expect(first && topicOf(first.stored)).toBe('b')
    expect(others).toHaveLength(9)
    expect((await all('a')).toSorted()).toEqual(names(10).toSorted())
    expect((await all('b')).toSorted()).toEqual(names(10).toSorted())
  })

  test('comes once when power fails in between', async () => {
    const prng = new Prng(7)
    await topic('a')
    await topic('b')
    await sim.send('a', names(120))
    const starting = forwards.start({ from: 'a', to: 'b', start: 'earliest' })
    starting.catch(() => undefined)
    for (let cut = 0; cut < 3; cut++) {
      await sim.run(10 + 10 * cut)
      sim.crash(prng)
      await begin(await SimBroker.start({ after: sim }))
      await start('a', 'b')
      await sim.send('a', names(20, 120 + 20 * cut))
    }
    await sim.run(500)
    expect((await all('b')).toSorted()).toEqual(names(180).toSorted())
  })

  test('keeps the order of its message groups, also when queues were added meanwhile', async () => {
    await topic('a', FIFO, 2)
    await topic('b', FIFO, 3)
    // The second queue of the topic and later the first, one that stays, and one that goes on to the third.
    const hashes = [3n, (1n << 32n) | 6n, (2n << 32n) | 8n]
    const send = async (first: number, count: number): Promise<void> => {
      for (let i = first; i < first + count; i++) {
        const one = typed('a', `m${i}`, { messageType: FIFO, hash: hashes[i % 3] as bigint })
        await sim.finish(sim.broker.operations.send(one))
      }
    }
    await send(0, 12)
    const grown = { name: 'a', queueCount: 3, permission: 0 }
    await sim.finish(sim.admin.updateTopic(grown))
    await send(12, 12)
    await start('a', 'b')
    await sim.run(200)
    await sim.finish(sim.admin.createGroup({ ...groupRequest('reader', 'earliest', 0, 0), fifo: true }))
    const bodies = await all('b')
    for (const group of [0, 1, 2]) {
      const mine = bodies.filter((body) => Number(body.slice(1)) % 3 === group)
      expect(mine).toEqual(names(24).filter((_, i) => i % 3 === group))
    }
  })

  test('comes when a delayed message is due and a transaction is committed, as an ordinary message', async () => {
    await topic('later', DELAY)
    await topic('sure', TRANSACTION)
    await topic('b')
    await start('later', 'b')
    await start('sure', 'b')
    const { operations } = sim.broker
    await sim.finish(operations.send(delayed('later', 'due', sim.broker.now() + 2_000)))
    const [open] = await sim.finish(operations.send(half('sure', 'kept')))
    await sim.finish(operations.send(half('sure', 'open')))
    await sim.run(500)
    expect(await all('b')).toEqual([])
    const id = parseTransactionId(open?.transactionId ?? '')
    if (id === undefined) throw new Error('a half message opens a transaction')
    await sim.finish(operations.endTransaction({ topic: 'sure', id, resolution: 'commit' }))
    await sim.run(2_000)
    expect((await all('b')).toSorted()).toEqual(['due', 'kept'])
  })
})

describe('a forward', () => {
  test('waits while a topic is closed', async () => {
    await topic('a')
    await topic('b')
    await start('a', 'b')
    const permission = (name: string, value: number) =>
      sim.finish(sim.admin.updateTopic({ name, queueCount: 0, permission: value }))
    await permission('b', 2)
    await sim.send('a', names(3))
    await sim.run(100)
    expect(forwards.list()).toMatchObject([{ forwarded: 0, waiting: 3, closedTopic: 'b' }])
    await permission('b', 4)
    await sim.run(100)
    expect(forwards.list()).toMatchObject([{ forwarded: 3, waiting: 0, closedTopic: '' }])
  })

  test('ends when it is stopped', async () => {
    await topic('a')
    await topic('b')
    await start('a', 'b', 'latest')
    await sim.finish(forwards.stop({ from: 'a', to: 'b' }))
    await sim.send('a', names(3))
    await sim.run(100)
    expect(forwards.list()).toEqual([])
    expect(await all('b')).toEqual([])
  })

  test('needs two topics and a start that is known', async () => {
    await topic('a')
    await expect(start('a', 'nowhere')).rejects.toMatchObject({ code: 'TOPIC_NOT_FOUND' })
    await expect(start('a', 'a', 'middle')).rejects.toMatchObject({ code: 'BAD_REQUEST' })
    await expect(start('a', 'a')).rejects.toMatchObject({ code: 'ILLEGAL_OPERATION' })
  })
})
