/** The CPU time of splitting a send with the WebAssembly kernel, relative to JavaScript alone in the same rounds. */
import { WireWriter } from '../src/base/encoding/wire-writer.ts'
import { cutInJavaScript, cutSendRequest } from '../src/messaging/send/cut-message.ts'
import { median, printTable, short } from './report.ts'

const ROUNDS = 15
const MESSAGES_PER_ROUND = 8_000
const TIMES = { nowMs: Date.now(), delayMsMax: 0, checkAfterMs: 0 }

const rows = Object.entries({
  '1 of 1 KiB': requestOf(1, 1024),
  '16 of 1 KiB': requestOf(16, 1024),
  '16 of 100 bytes': requestOf(16, 100),
  '1 of 15 KiB': requestOf(1, 15 * 1024),
  '1 of 1 KiB, FIFO': requestOf(1, 1024, 'cart-1'),
  '1 of 1 KiB, declined': requestOf(1, 1024, 'café-1'),
}).map(([name, request]) => {
  const rounds = Array.from({ length: ROUNDS }, () => {
    const alone = nanosPerMessage(() => cutInJavaScript(request, 'client', TIMES, true).count)
    const kernel = nanosPerMessage(() => cutSendRequest(request, 'client', TIMES.nowMs).count)
    return { alone, kernel, ratio: kernel / alone }
  })
  return [
    name,
    ...(['alone', 'kernel', 'ratio'] as const).map((key) => short(median(rounds.map((round) => round[key])))),
  ]
})
printTable(['messages', 'JavaScript, ns per message', 'with the kernel', 'ratio'], rows)

function nanosPerMessage(cut: () => number): number {
  const before = process.cpuUsage()
  let count = 0
  while (count < MESSAGES_PER_ROUND) count += cut()
  const { user, system } = process.cpuUsage(before)
  return ((user + system) * 1000) / count
}

function requestOf(count: number, bodyBytes: number, messageGroup?: string): Uint8Array {
  const born = new WireWriter().number(1, 1_800_000_000).number(2, 123_000_000)
  const system = new WireWriter()
    .text(1, 'paid')
    .text(3, '01'.repeat(17))
    .number(5, 1)
    .number(6, messageGroup === undefined ? 1 : 2)
    .message(7, born)
    .text(8, 'host')
    .number(13, 3)
  if (messageGroup !== undefined) system.text(17, messageGroup)
  const message = new WireWriter()
    .message(1, new WireWriter().text(2, 'orders'))
    .message(3, system)
    .bytes(4, Buffer.alloc(bodyBytes, 'body'))
  const request = new WireWriter()
  for (let i = 0; i < count; i++) request.message(1, message)
  return request.done()
}
