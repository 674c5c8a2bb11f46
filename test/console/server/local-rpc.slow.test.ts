import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { toJson } from '../../../src/console/server/json.ts'
import { LocalRpc } from '../../../src/console/server/local-rpc.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import type { FlowMethod, Method } from '../../../src/rpc/service.ts'
import { failureOf } from '../../../src/rpc/status.ts'
import { settle } from '../../support/simulated/manual-clock.ts'

const READ = 'dledger.v1.Ledger/Read'
const APPEND = 'dledger.v1.Ledger/Append'
const EMPTY = new Uint8Array()

function rpcOf(method: Method, signal = new AbortController().signal): LocalRpc {
  const caller = {
    peer: '127.0.0.1:1',
    localAddress: '127.0.0.1:2',
    deadlineMono: 1,
    authorization: undefined,
  }
  return new LocalRpc({ methods: [method] } as never, { ...caller, signal })
}

function reading(handle: FlowMethod, signal?: AbortSignal): AsyncIterable<object> {
  return rpcOf({ type: 'flow', path: `/${READ}`, handle }, signal).stream(READ, {})
}

test('a stream advances with its consumer, and leaving the loop cancels it', async () => {
  const results: boolean[] = []
  const stream = reading(async (_context, _request, flow) => {
    while (results.at(-1) !== false) results.push(await flow.send(EMPTY))
  })
  let count = 0
  for await (const _ of stream) if (++count === 3) break
  await settle()
  expect(results).toEqual([true, true, false])
})

test('a stream delivers its items and then its error', async () => {
  const items = reading(async (_context, _request, flow) => {
    await flow.send(EMPTY)
    throw failureOf(new BrokerError('LEDGER_NOT_FOUND', 'deleted'))
  })[Symbol.asyncIterator]()
  expect((await items.next()).done).toBe(false)
  await expect(items.next()).rejects.toMatchObject({ code: 'LEDGER_NOT_FOUND', outcome: 'none' })
})

test('a silent stream ends with its request', async () => {
  const request = new AbortController()
  const stream = reading(() => new Promise(() => undefined), request.signal)
  const next = stream[Symbol.asyncIterator]().next()
  await settle()
  request.abort()
  await expect(next).rejects.toMatchObject({ code: 'CANCELLED' })
})

test('bytes travel as base64 in both directions, and other text is refused', async () => {
  const seen: object[] = []
  const rpc = rpcOf({
    type: 'unary',
    path: `/${APPEND}`,
    async handle(_context, bytes) {
      seen.push(callsOf('dledger.v1.Ledger')['Append']?.request.decode(bytes) ?? {})
      return EMPTY
    },
  })
  await rpc.callJson(APPEND, { entries: ['AP8=', ''] })
  expect(JSON.parse(toJson(seen))).toMatchObject([{ entries: ['AP8=', ''] }])
  await expect(rpc.callJson(APPEND, { entries: ['not base64'] })).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  })
  await expect(rpc.call(APPEND, {}, AbortSignal.abort())).rejects.toMatchObject({ outcome: 'none' })
  await expect(rpc.call('dledger.v1.Admin/ListTopics', {})).rejects.toMatchObject({ code: 'NOT_IMPLEMENTED' })
  expect(seen).toHaveLength(1)
})
