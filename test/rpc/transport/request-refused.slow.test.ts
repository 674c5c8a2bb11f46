/** What clients are told about requests that the server does not take. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import type { AckMessageResponse } from '../../../src/rpc/generated/apache-service.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import type { RpcServerOptions } from '../../../src/rpc/transport/server.ts'
import { brokerErrorOf } from '../../../src/rpc/status.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimFacade } from '../../support/simulated/sim-facade.ts'
import { budgetOf, grpcClient, serve, unary } from '../support/rpc-world.ts'

/** The status is field 1 of every response of apache.rocketmq.v2 with one request, streamed or not. */
const responses = codecOf<AckMessageResponse>('apache.rocketmq.v2.AckMessageResponse')
const LARGE = Buffer.alloc(8_000_000)

async function codes(options: Partial<RpcServerOptions>): Promise<Set<number | undefined>> {
  const facade = new SimFacade(await SimBroker.start())
  const methods = facade.proxy.methods.filter(
    ({ type, path }) => type !== 'bidi' && path.startsWith('/apache.rocketmq.v2.'),
  )
  expect(methods).toHaveLength(16)
  await using server = await serve(methods, options)
  const client = grpcClient(server.port)
  const told = new Set<number | undefined>()
  for (const { path } of methods) {
    const response = await unary(client, path, LARGE)
    told.add(responses.decode(response ?? Buffer.alloc(0)).status?.code)
  }
  expect(server.connections).toBe(1)
  client.close()
  await facade.messaging.close()
  return told
}

test('every call of RocketMQ clients is answered PAYLOAD_TOO_LARGE when its request is too large', async () => {
  expect(await codes({ requestBytesMax: 1_000 })).toEqual(new Set([Code.PAYLOAD_TOO_LARGE]))
})

test('every call of RocketMQ clients is answered TOO_MANY_REQUESTS when too much is incomplete', async () => {
  expect(await codes({ budget: budgetOf(500_000) })).toEqual(new Set([Code.TOO_MANY_REQUESTS]))
})

test.each([
  ['BAD_REQUEST', { requestBytesMax: 1_000 }],
  ['BUSY', { budget: budgetOf(500_000) }],
] as const)('a call of our own services ends with %s, and nothing has happened', async (code, options) => {
  const path = '/t.T/Own'
  const handle = (): Promise<Uint8Array> => Promise.resolve(Buffer.alloc(0))
  await using server = await serve([{ type: 'unary', path, handle }], options)
  const client = grpcClient(server.port)
  const failed = await unary(client, path, LARGE).catch((error: unknown) => error)
  const { code: grpcCode, details, metadata } = failed as Failure
  const error = brokerErrorOf(grpcCode, details, (name) => metadata.get(name)[0])
  expect(error).toBeInstanceOf(BrokerError)
  expect(error).toMatchObject({ code, outcome: 'none' })
  client.close()
})

/** What is used of grpc-js's `ServiceError`. */
interface Failure {
  readonly code: number
  readonly details: string
  readonly metadata: { get(name: string): string[] }
}
