/** The application of the benchmark `client`: `program.ts LIBRARY ADDRESS TOPIC ROW WARM SECONDS`. It prints a `Turn` as JSON. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Library, LIBRARIES } from './libraries.ts'

export interface Turn {
  readonly perSecond: number
  /** This process's CPU time per message. */
  readonly cpuMicros: number
  readonly megabytes: number
}

const SENDERS = 256
const BODY = randomBytes(1024)
const BURST_SENDS = 100_000
/** Senders wait while the handler is this far behind, so that the rate is that of the whole job. */
const BACKLOG_MAX = 4_096

const [name = '', address = '', topic = '', row = '', warm = '', seconds = ''] = process.argv.slice(2)
const open = LIBRARIES[name]
if (open === undefined) throw new Error(`there is no library ${name}`)
const library = await open(address, topic)
console.log(JSON.stringify(row === 'burst' ? await burst(library) : await steady(library, row === 'handled')))
await library.close()

async function burst(library: Library): Promise<Turn> {
  const start = mark()
  await Promise.all(Array.from({ length: BURST_SENDS }, (_, n) => library.send(Buffer.from(`event ${n}`))))
  return turnOf(start, BURST_SENDS)
}

async function steady(library: Library, isHandled: boolean): Promise<Turn> {
  const stop = new AbortController()
  let [sent, handled] = [0, 0]
  const send = async (): Promise<void> => {
    while (!stop.signal.aborted) {
      if (isHandled && sent - handled > BACKLOG_MAX) await sleep(10)
      else await library.send(BODY).then(() => sent++)
    }
  }
  const loops = Array.from({ length: SENDERS }, send)
  if (isHandled) loops.push(library.consume(async () => void handled++, stop.signal))
  const count = (): number => (isHandled ? handled : sent)
  await sleep(1_000 * Number(warm))
  const [start, before] = [mark(), count()]
  await sleep(1_000 * Number(seconds))
  const turn = turnOf(start, count() - before)
  stop.abort()
  await Promise.all(loops)
  return turn
}

function mark(): { readonly ms: number; readonly micros: number } {
  const { user, system } = process.cpuUsage()
  return { ms: performance.now(), micros: user + system }
}

function turnOf(start: ReturnType<typeof mark>, count: number): Turn {
  const end = mark()
  return {
    perSecond: (1_000 * count) / (end.ms - start.ms),
    cpuMicros: (end.micros - start.micros) / count,
    megabytes: (1024 * process.resourceUsage().maxRSS) / 1e6,
  }
}
