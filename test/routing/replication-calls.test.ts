import { expect, test } from 'vitest'
import { APPLIED } from '../../src/admin/broker-calls.ts'
import { broken } from '../../src/base/assert.ts'
import { logIndex } from '../../src/base/brand.ts'
import type { Call } from '../../src/routing/calls/call.ts'
import { FETCH_LOG_CALL, SPACE_CALL, SNAPSHOT_CALL } from '../../src/routing/replication-calls.ts'
import { testCalls } from '../support/simulated/test-calls.ts'

/** Makes a call whose handler violates an invariant. */
async function violate<Request, Reply>(call: Call<Request, Reply>, request: Request): Promise<object> {
  const seen = { channel: '', isStopped: false }
  const server = testCalls({ id: 2, failStop: () => (seen.isStopped = true) })
  server.serve(call, () => broken('a test'))
  const client = testCalls({
    route: ({ channel = 'call' }) => {
      seen.channel = channel
      return server
    },
  })
  await expect(client.toMember(call, 2, request)).rejects.toThrow('a test')
  return seen
}

test('calls that storage serves are fail-stop and use the bulk channel, unlike requests', async () => {
  const storage = { channel: 'bulk', isStopped: true }
  expect(await violate(FETCH_LOG_CALL, { first: logIndex(1), bytesMax: 100 })).toEqual(storage)
  expect(await violate(SNAPSHOT_CALL, new Uint8Array(1))).toEqual(storage)
  expect(await violate(APPLIED, logIndex(1))).toEqual({ channel: 'call', isStopped: false })
})

test.each([
  [5_000_000_000, 5_000_000_000],
  [Number.POSITIVE_INFINITY, Number.MAX_SAFE_INTEGER],
])('free disk space of %d bytes is reported as %d', (freeBytes, reported) => {
  const bytes = Buffer.concat(SPACE_CALL.reply.encode({ freeBytes, reserveBytes: 512 }))
  expect(SPACE_CALL.reply.decode(bytes)).toEqual({ freeBytes: reported, reserveBytes: 512 })
})

test('only a stopping member adds a byte to its report of disk space', () => {
  const space = { freeBytes: 7, reserveBytes: 512 }
  const encoded = (isStopping: boolean): Buffer =>
    Buffer.concat(SPACE_CALL.reply.encode({ ...space, isStopping }))
  expect(encoded(true).subarray(0, -1)).toEqual(encoded(false))
  expect(SPACE_CALL.reply.decode(encoded(true))).toEqual({ ...space, isStopping: true })
})
