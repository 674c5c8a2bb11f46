import { expect, test } from 'vitest'
import { FrameWriter } from '../../../../src/frontends/amqp/endpoint/frame-writer.ts'
import { Outbox, type Sender } from '../../../../src/frontends/amqp/endpoint/outbox.ts'
import { clientMemoryOf } from '../../../../src/core/holder/connection-memory.ts'
import { Output } from '../../../../src/core/holder/output.ts'
import { WorkQueue } from '../../../../src/core/holder/work-queue.ts'
import { ByteBudget } from '../../../../src/rpc/limits/byte-budget.ts'
import { ManualClock, QuietLogger } from '../../../support/simulated/manual-clock.ts'
import { countingScheduler } from '../../../support/simulated/scheduler.ts'

const ignore = (): void => undefined

test('delivery ids and the window wrap at 2^32', () => {
  const work = new WorkQueue(countingScheduler(), ignore)
  const peer = { host: '', port: 0, isTls: false, certificateName: undefined }
  const transport = { peer, isBlocked: false, write: ignore, pause: ignore, resume: ignore, end: ignore }
  const memory = clientMemoryOf(new ByteBudget(2 ** 20, new ManualClock(), new QuietLogger()))
  const last = 2 ** 32 - 1
  const outbox = new Outbox(
    new FrameWriter(new Output(transport, work, memory.waiting(ignore)), work, ignore),
    0,
    2,
    last,
  )
  const ids: number[] = []
  const sender: Sender = { handle: 0, isPresettled: false, sent: (_, id) => void ids.push(id) }
  const receipt = { group: 1, queue: 1, offset: 0, attempt: 1 }
  for (let count = 0; count < 5; count++)
    outbox.add({ sender, receipt, message: { bytes: Uint8Array.of(1), expiresAtMs: 0 } })
  outbox.write()
  expect(ids).toEqual([last, 0])
  outbox.flow({ type: 'flow', nextIncomingId: last, incomingWindow: 3, nextOutgoingId: 0, outgoingWindow: 0 })
  expect(ids).toEqual([last, 0, 1])
})
