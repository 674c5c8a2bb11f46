import { getEventListeners } from 'node:events'
import { pino } from 'pino'
import { expect, test } from 'vitest'
import { Registrar } from '../../src/namesrv/client.ts'
import type { RegisterRequest } from '../../src/rpc/generated/namesrv-types.ts'
import { RealClock } from '../../src/store/real-clock.ts'

test('a stopped registrar leaves no abort listener, which would keep its member in memory', async () => {
  const stop = new AbortController()
  const signals: AbortSignal[] = []
  const running = new Registrar({
    addresses: ['127.0.0.1:9876'],
    describe: () => ({}) as RegisterRequest,
    register: async (_address, _request, signal) => void signals.push(signal),
    clock: new RealClock(),
    logger: pino({ enabled: false }),
  }).run(stop.signal)
  stop.abort()
  await running
  expect(signals.map((signal) => getEventListeners(signal, 'abort'))).toEqual([[]])
})
