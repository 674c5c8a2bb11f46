import type { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { lockHosts } from '../../../src/ops/hosts/host-locks.ts'
import type { Hosts } from '../../../src/ops/hosts/hosts.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

test('a lock sends a heartbeat every ten seconds until its disposal', async () => {
  const clock = new ManualClock()
  const inputs: Readable[] = []
  const run: Hosts['run'] = (_host, _script, { input, output } = {}) => {
    inputs.push(input as Readable)
    output?.write('locked\n')
    return new Promise(() => {})
  }
  const locked = await lockHosts({ hosts: { run }, clock }, ['a', 'b'])
  clock.advance(35_000)
  locked[Symbol.dispose]()
  expect(clock.timers).toBe(0)
  expect(inputs.map((input) => String(input.read(input.readableLength)))).toEqual(['\n\n\n', '\n\n\n'])
})
