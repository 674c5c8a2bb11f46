import { expect, test } from 'vitest'
import { BYTES as SIZED_BYTES } from '../../../src/base/encoding/layout.ts'
import { PEER_FRAME_BYTES_MAX } from '../../../src/base/limits.ts'
import { encodeResult, pushCall } from '../../../src/messaging/path/batch-codec.ts'
import type { Call } from '../../../src/routing/calls/call.ts'
import { BYTES } from '../../../src/routing/calls/codecs.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'

type Sizes = Call<Uint8Array, Uint8Array>['bytesMax']

/** Resolves with the size of the reply. */
async function exchange(bytesMax: Sizes, requestBytes: number, replyBytes: number): Promise<number> {
  const call: Call<Uint8Array, Uint8Array> = {
    name: 'sample',
    address: { envelope: 'peer', id: 31 },
    request: BYTES,
    reply: BYTES,
    bytesMax,
    target: 'leader',
    permission: 'peer',
    repeatable: true,
    timeoutMs: 1_000,
  }
  const leader = testCalls({ id: 2 })
  leader.serve(call, () => new Uint8Array(replyBytes))
  const follower = testCalls({ leader: () => 2, route: () => leader })
  return (await follower.toLeader(call, new Uint8Array(requestBytes))).length
}

function refusal(part: string, bytes: number, outcome: string): object {
  const message = expect.stringContaining(`the ${part} of "sample" has ${bytes} bytes`)
  return { code: 'LIMIT_REACHED', outcome, message }
}

test.each([
  [{ request: 10, reply: 20 }, 10, 20],
  [{ request: 'frame', reply: 'frame' }, PEER_FRAME_BYTES_MAX - 6, PEER_FRAME_BYTES_MAX - 4],
] as const)(
  'a call of the sizes %o fails with one byte more than they allow',
  async (sizes, request, reply) => {
    expect(await exchange(sizes, request, reply)).toBe(reply)
    await expect(exchange(sizes, request + 1, 0)).rejects.toMatchObject(
      refusal('request', request + 1, 'none'),
    )
    await expect(exchange(sizes, 0, reply + 1)).rejects.toMatchObject(refusal('reply', reply + 1, 'unknown'))
  },
)

test('a member does not serve a call whose declared size exceeds a frame', async () => {
  await expect(exchange({ request: 0, reply: PEER_FRAME_BYTES_MAX }, 0, 0)).rejects.toThrow('fit a frame')
})

test('an operation beyond its declared size fails alone, and adds nothing to its batch', () => {
  const wire = { id: 1, request: SIZED_BYTES, result: SIZED_BYTES, bytesMax: { request: 10, reply: 10 } }
  const head = {
    requestKey: new Uint8Array(16),
    remainingMs: 0,
    isConfined: false,
    clientId: 'client',
    hasSession: false,
    caller: undefined,
  }
  const chunks: Uint8Array[] = []
  pushCall(chunks, wire, head, new Uint8Array(9), 'sample')
  expect(() => pushCall(chunks, wire, head, new Uint8Array(10), 'sample')).toThrow(
    expect.objectContaining(refusal('request', 11, 'none')),
  )
  expect(chunks).toHaveLength(1)
  expect(() => encodeResult(wire, new Uint8Array(10), undefined, 'sample')).toThrow(
    expect.objectContaining(refusal('reply', 12, 'unknown')),
  )
})
