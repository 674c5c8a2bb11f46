/** The declarations of the `dledger.v1` methods, and what derives from them. */
import { expect, test } from 'vitest'
import { accessService } from '../../../src/frontends/admin/access-service.ts'
import { adminService } from '../../../src/frontends/admin/admin-service.ts'
import { transactionsService } from '../../../src/frontends/admin/transactions-service.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { bindHandlers } from '../../../src/core/admin-binding.ts'
import { exposureOf } from '../../../src/console/server/allowed-calls.ts'
import { callsOf, codecOf, type MessageShape } from '../../../src/rpc/protos.ts'
import { OUTCOME_KEY } from '../../../src/rpc/status.ts'
import { ADMIN_METHODS, ADMIN_SERVICES } from '../../support/admin-services.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'
import { textOf } from '../../support/tree.ts'
import { PAGES } from './reference.ts'

test.for(Object.entries(PAGES))('%s is current; `npm run generate` updates it', ([path, update]) => {
  expect(textOf(path)).toBe(update(textOf(path)))
})

test('the console cannot take backups, compact the log, or change members or broker groups', () => {
  const names = ADMIN_METHODS.map(({ path }) => path.slice(1)).filter((name) =>
    /Snapshots|Storage|Members|Cluster/.test(name),
  )
  const exposed = [...names, 'dledger.v1.Admin/Unknown'].filter(
    (name) => exposureOf(name, ADMIN_METHODS) !== 'hidden',
  )
  expect(exposed).toEqual([
    'dledger.v1.Storage/PurgeTopic',
    'dledger.v1.Cluster/List',
    'dledger.v1.Members/List',
    'dledger.v1.Members/Transfer',
  ])
})

test('a method that runs on the leader has no bytes field, which JSON cannot carry', () => {
  const hasBytes = ({ fields }: MessageShape): boolean =>
    fields.some(({ type, message }) => type === 'bytes' || (message !== undefined && hasBytes(message())))
  const faults = ADMIN_SERVICES.flatMap(({ name, methods }) =>
    Object.entries(callsOf(name))
      .filter(([method]) => methods[method]?.target === 'leader')
      .filter(([, call]) => hasBytes(call.requestShape()) || hasBytes(call.responseShape())),
  )
  expect(faults).toEqual([])
})

test('a change of a user has the JSON of 1.2.0, by which the leader recognizes a repeat', async () => {
  let sent = ''
  const access = { change: async (request: object) => void (sent = JSON.stringify(request)) }
  const update = bindHandlers(accessService({ admin: { access } })).find(({ path }) =>
    path.endsWith('/UpdateUser'),
  )
  const request = { name: 'ann', enabled: false, secretKey: 's', graceMs: 0, requestId: 'r' }
  await update?.handle({}, codecOf('dledger.v1.UpdateUserRequest').encode(request))
  expect(sent).toBe(
    '{"brokerGroups":[],"name":"ann","type":"","retirePreviousSecret":false,"requestId":"r","enabled":false,"_enabled":"enabled","secretKey":"s","_secretKey":"secretKey","graceMs":0,"_graceMs":"graceMs","change":"updateUser"}',
  )
})

test.each([
  ['Admin/StopForward', 'unknown', adminService],
  ['Transactions/List', 'none', transactionsService],
])('an interrupted %s reports the outcome %s', async (name, outcome, service) => {
  const fail = () => Promise.reject(new BrokerError('BUSY', 'interrupted', { outcome: 'unknown' }))
  const admin = { broker: { forwards: { stop: fail } }, transactions: { local: { list: fail } } }
  const method = bindHandlers(service({ admin }), testCalls()).find(({ path }) => path.endsWith(name))
  await expect(method?.handle({}, new Uint8Array())).rejects.toMatchObject({
    metadata: { [OUTCOME_KEY]: outcome },
  })
})
