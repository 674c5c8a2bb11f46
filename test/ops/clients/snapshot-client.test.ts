/** The stream of a backup from a member that stops sending. */
import { once } from 'node:events'
import { expect, test } from 'vitest'
import { receiveBackup, SILENCE_MS_MAX } from '../../../src/ops/clients/snapshot-client.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import type { FlowMethod } from '../../../src/rpc/service.ts'
import { serve } from '../../rpc/support/rpc-world.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

test('a member that falls silent fails the backup, but a slow reader does not', async () => {
  const { path, response } = callsOf('dledger.v1.Snapshots')['Copy'] ?? expect.fail('the call exists')
  const handle: FlowMethod = async ({ signal }, _request, flow) => {
    for (const data of [Buffer.of(1), Buffer.of(2)]) await flow.send(response.encode({ data }))
    await once(signal, 'abort')
  }
  await using server = await serve([{ type: 'flow', path, handle }])
  const clock = new ManualClock()
  const chunks = receiveBackup(`127.0.0.1:${server.port}`, 'Copy', {}, clock)
  for (const byte of [1, 2]) {
    expect((await chunks.next()).value).toEqual(Buffer.of(byte))
    clock.advance(2 * SILENCE_MS_MAX)
  }
  const next = chunks.next()
  await new Promise((resolve) => setImmediate(resolve))
  clock.advance(2 * SILENCE_MS_MAX)
  await expect(next).rejects.toThrow('sent nothing for')
})
