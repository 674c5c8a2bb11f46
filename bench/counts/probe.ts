/**
 * Meters a member that loads this file with `--import`. After SIGUSR2 the member runs only when the driver gives it a turn. No
 * socket then keeps the event loop alive, so Node emits `beforeExit` exactly when all work and disk I/O of a turn are done.
 */
import { subscribe } from 'node:diagnostics_channel'
import type { Socket } from 'node:net'
import { setTimeout as setHostTimeout } from 'node:timers'
import { Meter, type Reading } from './meter.ts'
import { Pipes } from './pipes.ts'
import { SteppedTime } from './stepped-time.ts'

export type Order = 'turn' | 'start' | 'stop'

const TURN_MS = 0.25
const HANG_MS = 120_000

const meter = new Meter()
const time = new SteppedTime()
process.once('SIGUSR2', enterLockstep)

function enterLockstep(): void {
  time.detach()
  unrefSockets()
  const pipes = new Pipes<Reading | null, Order>(process.argv.at(-1) ?? '', 'member')
  const hang = setHostTimeout(() => {
    console.error(`a turn does not end because of: ${process.getActiveResourcesInfo().join(', ')}`)
    process.exit(1)
  }, HANG_MS).unref()
  process.on('beforeExit', () => {
    pipes.send(null)
    for (let order = pipes.receive(); order !== 'turn'; order = pipes.receive()) {
      if (order === 'start') meter.start()
      pipes.send(order === 'stop' ? meter.stop() : null)
    }
    hang.refresh()
    setImmediate(() => time.advance(TURN_MS))
  })
}

function unrefSockets(): void {
  const internals = process as unknown as { _getActiveHandles(): { unref?(): void }[] }
  for (const handle of internals['_getActiveHandles']()) handle.unref?.()
  for (const channel of ['net.server.socket', 'net.client.socket'])
    subscribe(channel, (event) => (event as { socket: Socket }).socket.unref())
}
