import { expect, test } from 'vitest'
import { exposition } from '../../src/observe/prometheus.ts'
import { RequestMeter } from '../../src/observe/request-meter.ts'
import { metered } from '../../src/core/metered-methods.ts'
import { deliveryTimestampItem, statusReply } from '../../src/frontends/grpc/status-reply.ts'
import { Code } from '../../src/rpc/generated/apache-enums.ts'
import { type CallContext, GrpcCode, GrpcFailure, type Method } from '../../src/rpc/service.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'
import { Page } from '../support/metrics-page.ts'

const MESSAGING = '/apache.rocketmq.v2.MessagingService'

function call(method: Method | undefined, signal = new AbortController().signal): Promise<unknown> {
  if (method?.type !== 'unary' && method?.type !== 'serverStream') throw new Error('the method has one reply')
  const context: CallContext = {
    metadata: () => undefined,
    peer: '',
    localAddress: '',
    deadlineMono: 0,
    signal,
  }
  return method.handle(context, Buffer.alloc(0))
}

test('calls are timed by request, response and result, and counted while they run', async () => {
  const [meter, clock] = [new RequestMeter(), new ManualClock()]
  const page = async (): Promise<Page> => new Page(await exposition(meter.metrics(), {}))
  const [send, receive, create] = metered(
    [
      {
        type: 'unary',
        path: `${MESSAGING}/SendMessage`,
        handle: async () => {
          await clock.sleep(4, new AbortController().signal)
          return statusReply({ code: Code.TOPIC_NOT_FOUND, message: 'long'.repeat(100) })
        },
        notTaken: (_, message) => statusReply({ code: Code.TOO_MANY_REQUESTS, message }),
      },
      {
        type: 'serverStream',
        path: `${MESSAGING}/ReceiveMessage`,
        handle: async () => ({
          items: [deliveryTimestampItem(1), statusReply({ code: Code.OK, message: '' })],
        }),
      },
      {
        type: 'unary',
        path: '/dledger.v1.Admin/CreateTopic',
        handle: () => Promise.reject(new GrpcFailure(GrpcCode.UNAVAILABLE, 'no leader')),
      },
    ],
    meter,
    clock,
  )
  const sending = call(send)
  expect((await page()).by('processor', 'rocketmq_processor_watermark')).toEqual({
    send: 1,
    pull: 0,
    admin: 0,
  })
  clock.advance(4)
  await sending
  if (send?.type === 'unary') send.notTaken?.('busy', '')
  await call(receive)
  await expect(call(create)).rejects.toThrow('no leader')
  await expect(call(create, AbortSignal.abort())).rejects.toThrow('no leader')
  const after = await page()
  const sums = after.select('rocketmq_rpc_latency_milliseconds_sum')
  expect(sums.map(({ labels, value }) => [...Object.values(labels), value].join())).toEqual([
    'grpc,send_message,topic_not_found,false,success,4',
    'grpc,send_message,too_many_requests,false,success,0',
    'grpc,receive_message,ok,true,success,0',
    'grpc,admin_create_topic,unavailable,false,process_request_failed,0',
    'grpc,admin_create_topic,unavailable,false,cancelled,0',
  ])
  expect(after.sum('rocketmq_processor_watermark')).toBe(0)
})
