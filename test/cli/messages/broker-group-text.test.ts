/** Output that names a queue or a member also names its broker group in a joined cluster. */
import { expect, test } from 'vitest'
import { withGroup } from '../../../src/base/cluster/group-handle.ts'
import { clientText } from '../../../src/cli/protocols/client-command.ts'
import { deliveryText } from '../../../src/cli/messages/consume-command.ts'
import type { ConnectedClient } from '../../../src/rpc/generated/clients-types.ts'
import { codecOf } from '../../../src/rpc/protos.ts'

test('consume names the broker group of a message', () => {
  const place = { messageId: 'A', queueId: 0, offset: 0, attempt: 1 }
  const message = { ...place, tag: '', keys: [], properties: {}, bornMs: 0, body: Buffer.from('x') }
  expect(deliveryText({ ...message, receiptHandle: withGroup('AQ', 'b') })).toContain(', broker group b\n')
  expect(deliveryText({ ...message, receiptHandle: 'AQ' })).not.toContain('broker group')
})

test('client show names the broker group of the member', () => {
  const client = codecOf<ConnectedClient>('dledger.v1.ConnectedClient').decode(new Uint8Array(0))
  expect(clientText({ ...client, brokerGroup: 'b' })).toContain('\nBroker group b\nMember ')
  expect(clientText(client)).not.toContain('Broker group')
})
