import { expect, test } from 'vitest'
import { encodeReceiptHandle } from '../../support/receipt-handles.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import type { AckMessageResponse } from '../../../src/rpc/generated/apache-service.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimFacade } from '../../support/simulated/sim-facade.ts'
import { v2 } from '../../frontends/grpc/support/facade-world.ts'

test.each(['AckMessage', 'ChangeInvisibleDuration', 'ForwardMessageToDeadLetterQueue'])(
  '%s names INVALID_RECEIPT_HANDLE in its text for a superseded, foreign or unreadable handle',
  async (call) => {
    const sim = await SimBroker.start()
    const facade = new SimFacade(sim)
    await sim.finish(sim.admin.createTopic('t', 0, 1))
    await sim.send('t', ['a'])
    const first = await sim.finish(sim.receive())
    await sim.run(11_000, 500)
    expect(await sim.finish(sim.receive())).toMatchObject([{ attempt: 2 }])
    const receipts = first.flatMap(({ receipt }) => [receipt, { ...receipt, groupId: receipt.groupId + 1 }])
    for (const receiptHandle of [...receipts.map(encodeReceiptHandle), 'nonsense']) {
      const names = { group: { name: 'g' }, topic: { name: 't' } }
      const request = v2<object>(`${call}Request`).encode({
        ...names,
        receiptHandle,
        entries: [{ receiptHandle }],
      })
      const [reply] = await sim.finish(facade.call(`/apache.rocketmq.v2.MessagingService/${call}`, request))
      expect(v2<AckMessageResponse>(`${call}Response`).decode(reply ?? Buffer.alloc(0)).status).toMatchObject(
        {
          code: Code.INVALID_RECEIPT_HANDLE,
          message: expect.stringContaining('INVALID_RECEIPT_HANDLE'),
        },
      )
    }
  },
)
