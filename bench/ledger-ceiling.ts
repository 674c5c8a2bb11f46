/**
 * The ceiling of appending: a server that does nothing but take an AppendStream, write what came to three files side
 * by side with fdatasync, and answer. What gathers while one round is under way is the next. Usage:
 * ledger-ceiling FOLDER. Prints `ceiling on PORT`.
 */
import type { Logger } from '../src/base/ports.ts'
import type { AppendStreamResponse } from '../src/rpc/generated/ledger-types.ts'
import { codecOf } from '../src/rpc/protos.ts'
import { startRpcServer } from '../src/rpc/transport/server.ts'
import type { BidiStream } from '../src/rpc/service.ts'
import { RealClock } from '../src/store/real-clock.ts'
import { GrowingFile } from './growing-file.ts'

const FILES = 3
/** A round takes at most about so much. */
const ROUND_BYTES_MAX = 4 * 1024 * 1024

const results = codecOf<AppendStreamResponse>('dledger.v1.AppendStreamResponse')
const quiet: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => quiet }

async function serve(stream: BidiStream, files: readonly GrowingFile[]): Promise<void> {
  const waiting: Buffer[] = []
  let busy = false
  let index = 1
  const round = async (): Promise<void> => {
    busy = true
    while (waiting.length > 0) {
      let bytes = 0
      let count = 0
      while (count < waiting.length && bytes < ROUND_BYTES_MAX) bytes += waiting[count++]?.byteLength ?? 0
      const taken = waiting.splice(0, count)
      await Promise.all(files.map((file) => file.append(taken)))
      const appended = taken.map(() => ({
        appended: { firstIndex: index++, lastIndex: index, appendedAtMs: 1_700_000_000_000, repeated: false },
      }))
      stream.send(results.encode({ results: appended }))
    }
    busy = false
  }
  for await (const message of stream) {
    waiting.push(message)
    if (!busy) setImmediate(() => void (busy ? undefined : round()))
  }
}

const folder = process.argv[2] ?? '.'
const files = Array.from({ length: FILES }, (_, n) => new GrowingFile(folder, `ceiling-${n}`))
const server = await startRpcServer({
  host: '127.0.0.1',
  port: 0,
  methods: [
    { type: 'bidi', path: '/dledger.v1.Ledger/AppendStream', handle: (_, stream) => serve(stream, files) },
  ],
  clock: new RealClock(),
  logger: quiet,
})
console.log(`ceiling on ${server.port}`)
