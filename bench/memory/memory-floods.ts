/** The overloads of the `memory-limit` bench. Each runs until a time, and counts what was accepted and refused. */
import { randomUUID } from 'node:crypto'
import { connect as connectTcp } from 'node:net'
import { sleep } from '../../harness/wait.ts'
import { type Client, connect, DledgerError } from '../../src/client/index.ts'
import { encodeFrame } from '../../src/frontends/classic/codec/frame.ts'
import { RequestCode, ResponseCode } from '../../src/frontends/classic/codes.ts'
import { FrameReader } from '../../src/frontends/classic/server/frame-reader.ts'

const CALL_MS = 5_000
/** The pause of a client after a refusal. */
export const RETRY_MS = 20
/** How members word a refusal for overload. */
const BUSY = /flow limit|too many/

/** `reasons` counts the failures other than "busy" by their text, without its numbers. */
export class Tally {
  accepted = 0
  busy = 0
  readonly reasons = new Map<string, number>()

  fail(reason: string, count = 1): void {
    if (BUSY.test(reason)) {
      this.busy += count
      return
    }
    const text = reason.replace(/\d+/g, 'N').slice(0, 160)
    this.reasons.set(text, (this.reasons.get(text) ?? 0) + count)
  }
}

/** Repeats `call` on so many gRPC connections, which are spread over the addresses. `call` returns a count of messages. */
export async function floodGrpc(
  addresses: readonly string[],
  connections: number,
  untilMs: number,
  tally: Tally,
  call: (client: Client, connection: number) => Promise<number>,
): Promise<void> {
  const run = async (at: number): Promise<void> => {
    const client = await connect({ endpoints: [addresses[at % addresses.length] ?? ''], timeoutMs: CALL_MS })
    const stop = setTimeout(() => void client.close(), untilMs - Date.now())
    while (Date.now() < untilMs) {
      try {
        const messages = await call(client, at)
        tally.accepted += messages
      } catch (error) {
        if (!(error instanceof DledgerError)) throw error
        if (error.code !== 'CLOSED') tally.fail(`${error.code}: ${error.message}`)
        await sleep(RETRY_MS)
      }
    }
    clearTimeout(stop)
    await client.close()
  }
  await Promise.all(Array.from({ length: connections }, (_, at) => run(at)))
}

/** One Remoting connection that keeps `inflight` sends under way. */
export function floodRemoting(
  address: string,
  send: { readonly topic: string; readonly body: Buffer; readonly inflight: number },
  untilMs: number,
  tally: Tally,
): Promise<void> {
  const [host = '', port] = address.split(':')
  const socket = connectTcp({ host, port: Number(port) })
  let opaque = 0
  const write = (): void => {
    const fields = {
      a: 'bench',
      b: send.topic,
      c: 'TBW102',
      d: '4',
      e: '0',
      f: '0',
      h: '0',
      g: String(Date.now()),
      i: `UNIQ_KEY\u0001${randomUUID()}`,
    }
    socket.write(
      encodeFrame({ code: RequestCode.SEND_MESSAGE_V2, fields, body: send.body }, ++opaque, 0, 'binary'),
    )
  }
  const reader = new FrameReader(({ code, remark }) => {
    if (code === ResponseCode.SUCCESS) tally.accepted++
    else tally.fail(`Remoting: ${remark ?? code}`)
    write()
  })
  socket.on('data', (chunk: Buffer) => reader.push(chunk))
  socket.on('error', (error) => tally.fail(`Remoting: ${error.message}`))
  for (let n = 0; n < send.inflight; n++) write()
  const stop = setTimeout(() => socket.destroy(), untilMs - Date.now())
  return new Promise((resolve) => socket.once('close', () => resolve(clearTimeout(stop))))
}
