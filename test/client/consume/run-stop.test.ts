/** How long a `consumer.run` takes to stop. */
import { expect, test } from 'vitest'
import { start } from './fake-run.ts'

test('with silent members, a run ends 15 s after its last handler, and names what it could not settle', async () => {
  const { handlers, pass, state, stop, reports, timers } = start(['a', 'b'], 3)
  await pass(9)
  state.isSilent = true
  await pass(2)
  stop.abort()
  handlers[0]?.succeed()
  handlers[1]?.fail(new Error('declined'))
  await pass(14)
  expect(state.result).toBeUndefined()
  await pass(1)
  expect([state.result, timers.timers]).toEqual(['ended', 0])
  expect(reports.filter(({ code }) => code === 'CANCELLED').map(({ messageId }) => messageId)).toContain('b')
})

test('without a deadline, a stop waits for a handler however long it takes', async () => {
  const { handlers, pass, state, stop, settled } = start(['a'])
  await pass(0)
  stop.abort()
  await pass(100)
  handlers[0]?.succeed()
  await pass(0)
  expect([state.result, settled.at(-1)]).toEqual(['ended', 'ack'])
})

test.each([undefined, 60_000])(
  'at its deadline, a stop aborts a handler with the timeout %s, and leaves no timer',
  async (handlerTimeoutMs) => {
    const run = start(['a', 'b'], 2, { stopTimeoutMs: 5_000, handlerTimeoutMs })
    const { handlers, pass, state, stop, settled, reports, timers } = run
    await pass(0)
    stop.abort()
    await pass(4)
    handlers[0]?.succeed()
    expect([state.result, handlers[1]?.signal.aborted]).toEqual([undefined, false])
    await pass(1)
    expect([state.result, handlers[1]?.signal.aborted, timers.timers]).toEqual(['ended', true, 0])
    handlers[1]?.succeed()
    await pass(0)
    expect(settled).toEqual(['ack'])
    expect(reports).toMatchObject([{ messageId: 'b', message: expect.stringContaining('still running') }])
  },
)

test('a close from within a handler starts no other handler of the same receive', async () => {
  const started: string[] = []
  const run = start(['a', 'b'], 2, {
    handler: ({ messageId }) => (started.push(messageId), run.connection.close()),
  })
  await run.pass(0)
  expect([started, run.settled, run.state.result, run.timers.timers]).toEqual([['a'], [], 'ended', 0])
})

test('a closed client has no timer, while its run waits for a handler and afterwards', async () => {
  const { handlers, pass, state, connection, timers } = start(['a', 'b'], 2)
  await pass(0)
  await connection.close()
  handlers[0]?.succeed()
  await pass(0)
  expect([state.result, timers.timers]).toEqual([undefined, 0])
  handlers[1]?.succeed()
  await pass(0)
  expect([state.result, timers.timers]).toEqual(['ended', 0])
})

test.each([{ stopTimeoutMs: 5_000 }, { handlerTimeoutMs: 5_000 }])(
  'a close ends the time limit %o',
  async (limit) => {
    const { handlers, pass, state, connection, timers, reports } = start(['a'], 1, limit)
    await pass(0)
    await connection.close()
    await pass(0)
    expect([state.result, handlers[0]?.signal.aborted, timers.timers, reports]).toEqual([
      'ended',
      true,
      0,
      [],
    ])
  },
)

test('a close from within a handler that has blocked the event loop leaves no timer', async () => {
  const run = start(['a', 'b'], 2, { handler: () => ((run.state.pausedMs += 100), run.connection.close()) })
  await run.pass(0)
  expect([run.state.result, run.timers.timers]).toEqual(['ended', 0])
})

test.each([0, 2, 7])(
  'with silent members, a worker that sends %i s after the stop has closed within 30 s',
  async (workSeconds) => {
    const run = start(['a'], 1, {
      async handler(_, { signal }) {
        await run.connection.pause(1_000 * (1 + workSeconds), signal)
        await run.connection.run({ bytes: 1 }, ({ messaging }, call) =>
          messaging.call('SendMessage', {}, call),
        )
      },
    })
    const { connection, pass, state, stop, timers } = run
    connection.atClose(({ ledger }, call) => ledger.call('Resign', {}, call))
    await pass(0)
    state.isSilent = true
    await pass(1)
    stop.abort()
    const stopMono = timers.mono()
    while (state.result === undefined) await pass(1)
    void connection.close()
    while (timers.timers > 0) await pass(1)
    expect(timers.mono() - stopMono).toBeLessThan(30_000)
  },
)

test('a handler that outlasts the stop by far still has 5 s for its acknowledgement', async () => {
  const { handlers, pass, state, stop } = start(['a'])
  await pass(0)
  stop.abort()
  await pass(100)
  state.isSilent = true
  handlers[0]?.succeed()
  await pass(4)
  expect(state.result).toBeUndefined()
  await pass(1)
  expect(state.result).toBe('ended')
})
