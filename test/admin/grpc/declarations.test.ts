/** The declarations of the `dledger.v1` methods, and what derives from them. */
import { expect, test } from 'vitest'
import { accessService } from '../../../src/admin/grpc/access-service.ts'
import { bindHandlers } from '../../../src/core/admin-binding.ts'
import { exposureOf } from '../../../src/http/console/allowed-calls.ts'
import { callsOf, codecOf, type MessageShape } from '../../../src/rpc/protos.ts'
import { ADMIN_METHODS, ADMIN_SERVICES } from '../../support/admin-services.ts'
import { textOf } from '../../support/tree.ts'
import { PAGES } from './reference.ts'

test.for(Object.entries(PAGES))('%s is current; `npm run generate` updates it', ([path, update]) => {
  expect(textOf(path)).toBe(update(textOf(path)))
})

test('the console cannot take backups, free storage, or change members or broker groups', () => {
  const names = ADMIN_METHODS.map(({ path }) => path.slice(1)).filter((name) =>
    /Snapshots|Storage|Members|Cluster/.test(name),
  )
  const exposed = [...names, 'dledger.v1.Admin/Unknown'].filter(
    (name) => exposureOf(name, ADMIN_METHODS) !== 'hidden',
  )
  expect(exposed).toEqual([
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

test('a change of a user has the JSON of level 14, by which the leader recognizes a repeat', async () => {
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
