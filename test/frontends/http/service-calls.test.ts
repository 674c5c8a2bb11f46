/** The HTTP API on the real messaging service, with access control and isolated namespaces. */
import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { restFrontEnd } from '../../../src/frontends/http/front-end.ts'
import type { WorkerTable } from '../../../src/core/worker-table.ts'
import { MESSAGING_PATH } from '../../../src/messaging/access.ts'
import { RequestMeter } from '../../../src/observe/request-meter.ts'
import { signatureHeaders } from '../../../src/rpc/client-security.ts'
import { World } from '../../auth/support/world.ts'
import { grpcMember } from '../../support/simulated/grpc-member.ts'
import { world } from '../grpc/support/facade-world.ts'
import { httpRequest, receivedOf } from './support/scripted-api.ts'

function setUp(...grants: string[]) {
  const { context, operations, clock } = world()
  const users = new World(undefined, true, clock)
  users.put('ann', grants)
  const access = users.control
  const { messaging } = grpcMember({ context, access, isolation: { isKnown: true, isOn: true } })
  const { http, clients } = restFrontEnd({
    messaging,
    access,
    clock,
    requests: new RequestMeter(),
    ownId: nodeId(1),
    config: {},
  })
  const signature = signatureHeaders({ accessKey: 'ann', secretKey: 'secret-of-ann' }, clock.wall())
  const requestOf = (target: string, namespace = 'n') =>
    httpRequest(target, { ...signature, 'x-mq-namespace': namespace })
  const post = async (target: string, body = '') =>
    JSON.parse(String((await http.handle(requestOf(target), Buffer.from(body))).body))
  const screen = (target: string, namespace?: string) => http.screen(requestOf(target, namespace))
  return { users, operations, workers: clients as WorkerTable, post, screen }
}

test.each([
  ['messages', 'other', 'FORBIDDEN', 'SendMessage', 'denied'],
  ['groups/g/ack', 'n', 'FORBIDDEN', 'AckMessage', 'denied'],
  ['messages', 'a%b', 'BAD_REQUEST', 'SendMessage', 'malformed'],
  ['/v1/topics/a%20b/batch', 'n', 'ILLEGAL_TOPIC', 'SendMessage', 'malformed'],
  [`groups/${'g'.repeat(256)}/receive`, 'n', 'ILLEGAL_CONSUMER_GROUP', 'ReceiveMessage', 'malformed'],
])('request %# is refused and audited before its body is read', (target, namespace, code, method, result) => {
  const { users, screen } = setUp('Pub Topic:n%t')
  expect(screen('messages')).toBeUndefined()
  expect(screen(target, namespace)).toMatchObject({ code })
  expect(users.records).toMatchObject([
    { user: 'ann', address: '10.0.0.7', method: MESSAGING_PATH + method, result },
  ])
})

test('a member that is behind refuses nothing early', () => {
  const { users, screen } = setUp()
  users.isCurrent = false
  expect(screen('messages')).toBeUndefined()
})

test('an error about a name states the namespace', async () => {
  const { operations, post } = setUp('All *')
  operations.onReceive = () => Promise.reject(new BrokerError('TOPIC_NOT_FOUND', 'why'))
  expect((await post('groups/g/receive')).error.message).toBe('in namespace "n": why')
})

test('only an authorized worker is listed, under its stored names, and it has no session at the leader', async () => {
  const { operations, workers, post } = setUp('All Topic:n%t', 'All Group:n%g')
  operations.onReceive = async () => receivedOf({ body: Buffer.from('x') }).messages as never
  expect((await post('groups/h/receive')).error.code).toBe('FORBIDDEN')
  expect((await post('groups/g/receive')).messages).toMatchObject([{ body: 'x' }])
  expect(workers.list()).toMatchObject([
    { clientId: 'ann/10.0.0.7<http>', group: 'n%g', subscriptions: [{ topic: 'n%t' }] },
  ])
  expect(operations).toMatchObject({ receives: [{ isSessionless: true }], seen: [] })
})
