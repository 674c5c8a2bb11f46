/** A client cannot tell by which way its request has reached the leader. */
import { test, expect, beforeAll } from 'vitest'
import { callsOf } from '../../../src/rpc/protos.ts'
import type { GrpcMember } from '../../support/simulated/grpc-member.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimFacade, leaderContextOf } from '../../support/simulated/sim-facade.ts'
import { type Exchange, everyRequest } from './support/every-request.ts'
import { callContext } from './support/facade-world.ts'
import { ForwardingPair, responsesOf } from './support/forwarding-pair.ts'

let atLeader: Exchange[]

function exchangesOf(sim: SimBroker, member: GrpcMember): Promise<Exchange[]> {
  return everyRequest(sim, (name, request) =>
    responsesOf(member, name, callContext(sim.clock.mono() + 3_000), request),
  )
}

beforeAll(async () => {
  const sim = await SimBroker.start()
  atLeader = await exchangesOf(sim, new SimFacade(sim))
})

test('the leader accepts and refuses requests of every method', () => {
  expect(atLeader.filter(({ code, expected }) => code !== expected)).toEqual([])
  const methods = Object.keys(callsOf('apache.rocketmq.v2.MessagingService')).filter(
    (name) => name !== 'Telemetry',
  )
  for (const isGood of [true, false]) {
    const names = atLeader.filter(({ code }) => (code === 'OK') === isGood).map(({ name }) => name)
    expect(new Set(names)).toEqual(new Set(methods))
  }
})

test.each([
  { call: 'operations', isOtherGroup: false },
  { call: 'groupOperations', isOtherGroup: true },
])('the responses are the same through the call $call', async ({ call, ...way }) => {
  const sim = await SimBroker.start()
  const { entry, sent } = new ForwardingPair({ leader: { context: leaderContextOf(sim) }, ...way })
  const exchanges = await exchangesOf(sim, entry)
  for (const [i, exchange] of atLeader.entries())
    expect.soft(exchanges[i], `${i}: ${exchange.name}`).toEqual(exchange)
  expect(sent.at(-1)).toBe(call)
})
