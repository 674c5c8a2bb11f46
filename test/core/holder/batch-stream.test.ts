import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { DONE, type Operation, type Result } from '../../../src/broker/machine/mqtt/operations.ts'
import { BatchStream, type BatchStreamOptions } from '../../../src/core/holder/batch-stream.ts'
import type { Publication } from '../../../src/broker/message/mqtt-message.ts'
import { ENDED, MQTT_BATCHES } from '../../../src/frontends/mqtt/session/batches.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'

function streamOn(submit: BatchStreamOptions<Operation<Publication>, Result>['store']['submit']) {
  const clock = new ManualClock()
  let incarnations = 0
  const options = {
    protocol: MQTT_BATCHES,
    member: 'g/1',
    random: () => ++incarnations,
    schedule: queueMicrotask,
    isHolding: () => true,
  }
  return { clock, stream: new BatchStream({ ...options, store: { submit }, clock, lost: () => undefined }) }
}

test('requests that need no operation do not keep the lease from being renewed', async () => {
  let batches = 0
  const { clock, stream } = streamOn(async () => ({ index: ++batches, results: [] }))
  for (let tick = 0; tick < 50; tick++) {
    stream.tick()
    stream.submit({ operation: undefined, bytes: 0, owner: undefined, done: () => undefined })
    await settle()
    clock.advance(200)
  }
  expect(batches).toBe(5)
})

test('a call that never returns ends its operations and does not block the next incarnation', async () => {
  let calls = 0
  const { stream } = streamOn(async () =>
    ++calls === 2 ? new Promise(() => undefined) : { index: calls, results: [DONE] },
  )
  const results: unknown[] = []
  const operation = { type: 'release', connection: 1, receipt: 1 } as const
  const queued = { operation, bytes: 0, owner: undefined, done: (result: unknown) => results.push(result) }
  stream.submit(queued)
  await settle()
  stream.lose(new BrokerError('NO_LEADER', 'stalled'))
  stream.submit(queued)
  await settle()
  expect(results).toEqual([ENDED, DONE])
})

test('an incarnation is replaced only after its first batch has had an answer', async () => {
  const incarnations: number[] = []
  const { stream } = streamOn(async ({ incarnation }) =>
    incarnations.push(incarnation) === 1 ? new Promise(() => undefined) : { index: 1, results: undefined },
  )
  for (let attempt = 0; attempt < 3; attempt++) {
    stream.tick()
    await settle()
    stream.lose(new BrokerError('NO_LEADER', 'stalled'))
  }
  expect(incarnations).toEqual([1, 1, 2])
})

test('the operations that the leader has left out start the next batch', async () => {
  const batches: number[] = []
  const { stream } = streamOn(async ({ operations }) => ({
    index: batches.push(operations.length),
    results: operations.slice(0, 2).map(() => DONE),
  }))
  const results: unknown[] = []
  for (const receipt of [1, 2, 0, 3, 0, 4, 5]) {
    const operation = receipt === 0 ? undefined : ({ type: 'release', connection: 1, receipt } as const)
    stream.submit({
      operation,
      bytes: 0,
      owner: undefined,
      done: (result) => results.push([receipt, result]),
    })
  }
  await stream.settled()
  expect(batches).toEqual([0, 5, 3, 1])
  expect(results).toEqual([1, 2, 0, 3, 0, 4, 5].map((receipt) => [receipt, DONE]))
})

test.each([
  { clients: 3, returning: 3, batchMs: 8, lingerMs: 0 },
  { clients: 3, returning: 2, batchMs: 8, lingerMs: 4 },
  { clients: 3, returning: 2, batchMs: 900, lingerMs: 5 },
  { clients: 3, returning: 2, batchMs: 1, lingerMs: 0 },
  { clients: 2, returning: 1, batchMs: 8, lingerMs: 4 },
  { clients: 1, returning: 0, batchMs: 8, lingerMs: 0 },
])(
  'after a batch of $batchMs ms, the next waits $lingerMs ms if $returning of $clients clients send again',
  async ({ clients, returning, batchMs, lingerMs }) => {
    const batches: { size: number; startMono: number }[] = []
    const { clock, stream } = streamOn(async ({ operations }) => {
      if (operations.length > 0 && batches.push({ size: operations.length, startMono: clock.mono() }) === 1)
        clock.advance(batchMs)
      return { index: 1, results: operations.map(() => DONE) }
    })
    const operation = { type: 'release', connection: 1, receipt: 1 } as const
    const submit = (recurs: boolean, done = (): void => undefined): void =>
      stream.submit({ operation, bytes: 0, owner: undefined, recurs, done })
    for (let n = 0; n < clients; n++) submit(true, () => void (n < returning && submit(true)))
    submit(false, () => submit(false))
    await settle()
    const answeredMono = clock.mono()
    while (batches.length < 2) {
      clock.advance(1)
      await settle()
    }
    expect(batches[1]).toEqual({ size: returning + 1, startMono: answeredMono + lingerMs })
  },
)

test('the next batch does not wait if the last one left operations behind', async () => {
  const startsMono: number[] = []
  const { clock, stream } = streamOn(async ({ operations }) => {
    if (operations.length > 0) startsMono.push(clock.mono())
    clock.advance(10)
    return { index: 1, results: operations.map(() => DONE) }
  })
  const operation = { type: 'release', connection: 1, receipt: 1 } as const
  for (let n = 0; n < 6; n++)
    stream.submit({ operation, bytes: 512 * 1024, owner: undefined, recurs: true, done: () => undefined })
  await settle()
  expect(startsMono.map((mono) => mono - (startsMono[0] ?? 0))).toEqual([0, 10, 20])
})

test('a deferred operation joins the batch of the next operation, or goes alone after 5 ms', async () => {
  const sizes: number[] = []
  const { clock, stream } = streamOn(async ({ operations }) => ({
    index: sizes.push(operations.length),
    results: operations.map(() => DONE),
  }))
  const operation = { type: 'release', connection: 1, receipt: 1 } as const
  for (const isDeferred of [true, true, false, true]) {
    stream.submit({ operation, bytes: 0, owner: undefined, isDeferred, done: () => undefined })
    await settle()
  }
  expect(sizes).toEqual([0, 3])
  clock.advance(5)
  await settle()
  expect(sizes).toEqual([0, 3, 1])
})
