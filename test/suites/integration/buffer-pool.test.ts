/** A member charges waiting bytes by their length, so a small buffer must not retain much more than that. */
import { connect } from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import { Group } from '../../../harness/group.ts'
import type { Member } from '../../../harness/member.ts'
import { eventually } from '../../../harness/wait.ts'
import { putPrefix } from '../../../src/rpc/transport/framing.ts'

const SENT_BYTES = 1024 * 1024
const FRAME_BYTES = 128
/** At SIGUSR2, prints the size of the buffers that survive a collection. */
const PROBE = `process.on('SIGUSR2', () => { gc(); console.log('live', process.memoryUsage().arrayBuffers) })`
const FLAGS = [
  '--expose-gc',
  '--no-concurrent-array-buffer-sweeping',
  `--import=data:text/javascript,${encodeURIComponent(PROBE)}`,
]

test('an incomplete request that arrives in small frames takes about as much memory as it has bytes', async () => {
  const group = await Group.start({ count: 1, nodeOptions: () => FLAGS })
  onTestFinished(() => group.close())
  const member = group.member(1)
  const session = connect(`http://${member.endpoint}`)
  onTestFinished(() => session.destroy())
  const request = session.request({
    ':method': 'POST',
    ':path': '/apache.rocketmq.v2.MessagingService/SendMessage',
    'content-type': 'application/grpc',
  })
  const write = (bytes: Uint8Array) => new Promise((resolve) => request.write(bytes, resolve))
  const prefix = new Uint8Array(5)
  putPrefix(prefix, 0, 2 * SENT_BYTES)
  await write(prefix)
  const bytesBefore = await liveBufferBytes(member)

  for (let sent = 0; sent < SENT_BYTES; sent += FRAME_BYTES) await write(new Uint8Array(FRAME_BYTES))
  await new Promise((resolve) => session.ping(resolve))

  expect(request.closed).toBe(false)
  expect((await liveBufferBytes(member)) - bytesBefore).toBeLessThan(4 * SENT_BYTES)
})

async function liveBufferBytes(member: Member): Promise<number> {
  const start = member.log().length
  await member.signal('SIGUSR2')
  return eventually(async () => {
    const bytes = /^live (\d+)\n/m.exec(member.log().slice(start))?.[1]
    if (bytes === undefined) throw new Error('the member has not reported its buffers')
    return Number(bytes)
  })
}
