import { expect, test, vi } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { MEMBER_CLIENT } from '../../../src/messaging/caller.ts'
import { CONTACT, FILTERED_CONTACT } from '../../../src/messaging/clients/client-life.ts'
import { HANDED_OVER } from '../../../src/messaging/consume/claim-reports.ts'
import { SEND } from '../../../src/messaging/send/send.ts'
import { draftMessage, sendBytes, world } from '../../frontends/grpc/support/facade-world.ts'
import { ForwardingPair } from '../../frontends/grpc/support/forwarding-pair.ts'
import { serveOperation } from '../../frontends/grpc/support/leader-call.ts'
import { receiptAt } from '../../frontends/grpc/support/receive-world.ts'
import { settle } from '../../support/simulated/manual-clock.ts'

test('reports reach the leader of another broker group', async () => {
  const { context, operations } = world()
  const { messaging } = new ForwardingPair({ leader: { context }, isOtherGroup: true }).entry
  const client = { ...MEMBER_CLIENT, clientId: 'client', hasSession: true }
  messaging.release(MEMBER_CLIENT, [{ receipt: receiptAt(1), issuer: 'broker-0' }])
  messaging.notify(HANDED_OVER, MEMBER_CLIENT, { handles: [{ receipt: receiptAt(2), issuer: undefined }] })
  messaging.notify(CONTACT, client, { group: 'billing', topics: ['orders'] })
  messaging.seen({ ...client, clientId: 'idle' })
  await settle()
  expect(operations).toMatchObject({
    releases: [[receiptAt(1)]],
    handed: [[receiptAt(2)]],
    contacts: [['billing', ['orders'], 'client']],
    seen: ['client', 'idle'],
  })
})

test('a contact carries its filters, and is repeated without them if the leader lacks the operation', async () => {
  const { context, operations } = world()
  const { messaging } = new ForwardingPair({ leader: { context } }).entry
  const contact = vi.spyOn(context.operations, 'contact')
  contact.mockRejectedValueOnce(new BrokerError('NOT_IMPLEMENTED', 'unknown operation'))
  const filters = [{ language: 'tag', expression: 'paid' }] as const
  for (const _ of ['refused', 'known']) {
    messaging.notify(FILTERED_CONTACT, MEMBER_CLIENT, { group: 'billing', topics: ['orders'], filters })
    await settle()
  }
  expect(contact.mock.calls.map((call) => call[4]?.map((one) => one?.text))).toEqual([filters, [], filters])
  expect(operations.contacts).toHaveLength(2)
})

test('a deposed leader refuses a forwarded call, and does not forward it again', async () => {
  const { context, operations } = world()
  operations.onSend = () => Promise.reject(new BrokerError('NOT_LEADER', 'deposed'))
  const send = { payload: sendBytes(draftMessage()), isKeyed: false, isBackup: false }
  await expect(serveOperation(context, SEND, send)).rejects.toMatchObject({ code: 'NOT_LEADER' })
  expect(operations.sends).toHaveLength(1)
})
