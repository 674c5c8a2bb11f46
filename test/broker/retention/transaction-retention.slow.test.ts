import { describe, expect, test } from 'vitest'
import { logPosition, type QueueOffset } from '../../../src/base/brand.ts'
import { CONFIG_DEFAULTS } from '../../../src/config/config.ts'
import { TRANSACTION_REACH_BYTES } from '../../../src/base/limits.ts'
import type { SendRequest } from '../../../src/broker/leader-port.ts'
import type { Pointer, QueueEntry, QueueNumber } from '../../../src/broker/machine/commands.ts'
import { parseTransactionId } from '../../../src/broker/machine/index.ts'
import {
  readStoredHeader,
  TYPED_HEADER_BYTES,
  writeStoredHeader,
} from '../../../src/broker/machine/queue/stored-message.ts'
import type { Resolution } from '../../../src/broker/machine/transaction/transaction-commands.ts'
import { LiveData } from '../../../src/broker/retention/floor/live-data.ts'
import { MessageMover } from '../../../src/broker/retention/floor/message-mover.ts'
import { MessageReader } from '../../../src/broker/queue/message-reader.ts'
import {
  bodyText,
  groupRequest,
  half,
  LONG_TICKS,
  message,
  SimBroker,
} from '../../support/simulated/sim-broker.ts'

const SEGMENT_BYTES = 1 << 17
const HOUR_MS = 3_600_000
const SEGMENT_MESSAGES = 600
const LARGE_BYTES = 1_000_000
const TRANSACTION = 4
const RETENTION = { ...CONFIG_DEFAULTS.retention, hours: 1 }
/** Nobody can be asked: transactions stay open. */
const relay = { check: () => Promise.resolve(false) }

let sent = 0

/** A topic of transactions `t`, and one of plain messages that fills the log. */
async function start(segmentBytes = SEGMENT_BYTES): Promise<SimBroker> {
  const sim = await SimBroker.start({ ...LONG_TICKS, segmentBytes, retention: RETENTION, relay })
  await sim.finish(sim.admin.createTopic('t', TRANSACTION, 1))
  await sim.finish(sim.admin.createTopic('fill', 0, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 20)))
  return sim
}

async function fill(sim: SimBroker, segments: number): Promise<void> {
  for (let at = 0; at < segments * SEGMENT_MESSAGES; at += 20) {
    await sim.send(
      'fill',
      Array.from({ length: 20 }, () => String(++sent).padEnd(100, '.')),
    )
  }
}

async function open(sim: SimBroker, body: string): Promise<string> {
  const [result] = await sim.finish(sim.broker.operations.send(half('t', body)))
  return result?.transactionId ?? ''
}

async function end(sim: SimBroker, text: string, resolution: Resolution): Promise<void> {
  const id = parseTransactionId(text)
  if (id === undefined) throw new Error('a half message has a transaction id')
  await sim.finish(sim.broker.operations.endTransaction({ topic: 't', id, resolution }))
}

async function received(sim: SimBroker): Promise<string[]> {
  const request = { topic: 't', pollUntilMono: sim.clock.mono() + 20, invisibleMs: 12 * HOUR_MS }
  return (await sim.finish(sim.receive(request))).map(bodyText)
}

/** A send of one message that takes much of the log. */
function large(body: string): SendRequest {
  const small = message('fill', body)
  const known = readStoredHeader(Buffer.concat(small.messages))
  if (known === undefined) throw new Error('a message is whole')
  const header = new Uint8Array(TYPED_HEADER_BYTES)
  writeStoredHeader(header, { ...known, rawLength: LARGE_BYTES })
  const raw = Buffer.concat([...small.messages.slice(1), Buffer.alloc(LARGE_BYTES)]).subarray(0, LARGE_BYTES)
  return { ...small, messages: [header, raw], bytes: header.byteLength + raw.byteLength }
}

/** Counts the messages that are looked at. */
class CountingReader extends MessageReader {
  looks = 0

  override async entry(queue: QueueNumber, offset: QueueOffset): Promise<QueueEntry | undefined> {
    this.looks++
    return super.entry(queue, offset)
  }

  override async pointer(queue: QueueNumber, offset: QueueOffset): Promise<Pointer | undefined> {
    this.looks++
    return super.pointer(queue, offset)
  }
}

test('of a topic of transactions only the beginning is looked at when the floor rises', async () => {
  const sim = await start(1 << 26)
  await end(sim, await open(sim, 'first'), 'commit')
  const { machine, log } = sim.broker
  const target = logPosition(log.retained.span.end)
  for (let bytes = 0; bytes <= TRANSACTION_REACH_BYTES; bytes += LARGE_BYTES) {
    await sim.finish(sim.broker.operations.send(large(String(++sent))))
  }
  for (let i = 0; i < 20; i++) await end(sim, await open(sim, `later ${i}`), 'commit')
  expect(machine.queue(machine.topic('t')?.queues[0] ?? 0)?.nextOffset).toBe(21)
  const reader = new CountingReader(machine, log)
  await sim.finish(
    new MessageMover(machine, log, reader, target).moveAll(
      new LiveData({ view: machine, reader }).queued(() => target),
    ),
  )
  expect(reader.looks).toBeLessThan(5)
})

describe('a half message that is older than the retention time', () => {
  test('is committed with the bytes that were sent', async () => {
    const sim = await start()
    const far = await open(sim, 'far')
    await fill(sim, 2)
    await sim.run(1.2 * HOUR_MS, 20_000)
    await fill(sim, 2)
    await sim.run(1.2 * HOUR_MS, 20_000)
    await fill(sim, 1)
    await sim.run(20_000, 1_000)
    const { floor } = sim.broker.machine
    expect(floor).toBeGreaterThanOrEqual(3 * SEGMENT_BYTES)
    expect(sim.broker.machine.transactionCounts.open).toBe(1)
    expect(await received(sim)).toEqual([])
    await end(sim, far, 'commit')
    expect(await received(sim)).toEqual(['far'])
  })

  test('goes with the retention when it was rolled back', async () => {
    const sim = await start()
    const far = await open(sim, 'far')
    await fill(sim, 2)
    await end(sim, far, 'rollback')
    await sim.run(1.2 * HOUR_MS, 20_000)
    await fill(sim, 1)
    await sim.run(20_000, 1_000)
    expect(sim.broker.machine.floor).toBeGreaterThanOrEqual(SEGMENT_BYTES)
    expect(await received(sim)).toEqual([])
  })
})

test('what was committed late stays for the retention time from its commit, in the order of the commits', async () => {
  const sim = await start()
  const halves: string[] = []
  for (let i = 0; i < 20; i++) halves.push(await open(sim, `half ${i}`))
  await end(sim, halves[19] ?? '', 'commit')
  await fill(sim, 2)
  await sim.run(0.8 * HOUR_MS, 20_000)
  for (const one of halves.slice(0, 19).toReversed()) await end(sim, one, 'commit')
  await sim.run(0.4 * HOUR_MS, 20_000)
  await fill(sim, 1)
  await sim.run(20_000, 1_000)
  expect(sim.broker.machine.floor).toBeGreaterThanOrEqual(SEGMENT_BYTES)
  const left = halves.slice(0, 19).map((_, i) => `half ${18 - i}`)
  expect(await received(sim)).toEqual(left)
  const view = sim.broker.machine.queue(1)
  expect(view?.minOffset).toBe(1)
})
