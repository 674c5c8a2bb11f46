import { expect, test } from 'vitest'
import { logIndex, nodeId } from '../../src/base/brand.ts'
import { BrokerError } from '../../src/base/errors.ts'
import type { CallOptions } from '../../src/dledger/peers/api.ts'
import {
  answerCall,
  InternalCalls,
  type InternalHandlers,
  isReplicationCall,
} from '../../src/routing/internal-calls.ts'
import { headFor } from '../proxy/support/facade-world.ts'

test('calls of clients and of ledgers that wait for a former leader are given up, others are not', () => {
  const abandoned: (readonly [to: number, kind: number])[] = []
  const transport = { abandonCalls: (to: number, kind: number) => abandoned.push([to, kind]) }
  new InternalCalls(transport as never).abandonClientCalls(nodeId(2))
  expect(abandoned).toEqual([
    [2, 1],
    [2, 16],
    [2, 17],
  ])
})

/** Calls that the handlers of another member answer; `channels` hears where each one travels. */
function between(handlers: Partial<InternalHandlers>, channels: string[] = []): InternalCalls {
  const signal = new AbortController().signal
  const call = async (_to: number, kind: number, chunks: readonly Uint8Array[], options: CallOptions) => {
    channels.push(options.channel ?? 'call')
    const body = Buffer.concat(chunks)
    return Buffer.concat(await answerCall(handlers as InternalHandlers, nodeId(1), kind, body, signal))
  }
  return new InternalCalls({ call } as never)
}

test('records of the log and parts of a state travel beside the calls of clients, not before them', async () => {
  const channels: string[] = []
  const calls = between(
    {
      fetchLog: () => Promise.reject(new BrokerError('NO_LEADER', 'not yet')),
      stateCall: () => Promise.resolve(new Uint8Array(1)),
      waitApplied: () => Promise.resolve(),
    },
    channels,
  )
  await expect(calls.fetchLog(nodeId(2), logIndex(1), 100)).rejects.toThrow('not yet')
  await calls.stateCall(nodeId(2), new Uint8Array(1))
  await calls.waitApplied(nodeId(2), logIndex(1), 100)
  expect(channels).toEqual(['bulk', 'bulk', 'call'])
})

test('calls that storage serves are fail-stop, and requests are not', async () => {
  const isFailStop = async (make: (calls: InternalCalls) => Promise<unknown>): Promise<boolean[]> => {
    const kinds: number[] = []
    const call = (_to: number, kind: number): Promise<never> => {
      kinds.push(kind)
      return Promise.reject(new BrokerError('CLOSED', 'not connected'))
    }
    await expect(make(new InternalCalls({ call } as never))).rejects.toThrow('not connected')
    return kinds.map(isReplicationCall)
  }
  const peer = nodeId(2)
  expect(await isFailStop((calls) => calls.fetchLog(peer, logIndex(1), 100))).toEqual([true])
  expect(await isFailStop((calls) => calls.stateCall(peer, new Uint8Array(1)))).toEqual([true])
  expect(await isFailStop((calls) => calls.adminCall(peer, { method: 'm', request: {} }, 100))).toEqual([
    false,
  ])
  expect(await isFailStop((calls) => calls.waitApplied(peer, logIndex(1), 100))).toEqual([false])
})

test('a member tells the room on its disk, also before it has looked', async () => {
  const known = { freeBytes: 5_000_000_000, reserveBytes: 512 }
  expect(await between({ space: () => Promise.resolve(known) }).space(nodeId(2))).toEqual(known)
  const unknown = { freeBytes: Number.POSITIVE_INFINITY, reserveBytes: 0 }
  const told = await between({ space: () => Promise.resolve(unknown) }).space(nodeId(2))
  expect(told).toEqual({ freeBytes: Number.MAX_SAFE_INTEGER, reserveBytes: 0 })
})

test.each([
  { limitBytes: 5_000_000_000, isExhausted: true },
  { limitBytes: Number.POSITIVE_INFINITY, isExhausted: false },
])('a member reports its memory: %o', async (report) => {
  expect(await between({ memory: async () => report }).memory(nodeId(2))).toEqual(report)
})

test('only the answer to a receive is still taken after its client went: there may be messages to give back', async () => {
  const lingers: (number | undefined)[] = []
  const call = (
    _to: number,
    _kind: number,
    _chunks: unknown,
    { lingerMs }: CallOptions,
  ): Promise<Uint8Array> => {
    lingers.push(lingerMs)
    return Promise.resolve(new Uint8Array())
  }
  const calls = new InternalCalls({ call } as never)
  for (const method of ['receiveMessage', 'sendMessage'] as const) {
    await calls.clientCall(nodeId(2), headFor(method), new Uint8Array(), new AbortController().signal)
  }
  expect(lingers).toEqual([1_000, 0])
})
