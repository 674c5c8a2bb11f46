/** Single sends of 1 KiB over HTTP/1.1 and over gRPC, in turns on one group of three. Both keep 256 in flight. */
import { connect } from 'node:net'
import { Group } from '../../harness/group.ts'
import type { Member } from '../../harness/member.ts'
import { sleep } from '../../harness/wait.ts'
import { writeFigures } from '../support/figures.ts'
import { type BenchOptions, withOptions } from '../support/options.ts'
import { median } from '../support/report.ts'
import { interleave, ratiosOf, spreadOf } from '../support/rounds.ts'
import { runLoad } from '../load/run-load.ts'

const TOPIC = 'bench'
const CONNECTIONS = 256
const REQUEST = Buffer.from(
  `POST /v1/topics/${TOPIC}/messages HTTP/1.1\r\nhost: bench\r\ncontent-length: 1024\r\n\r\n${'x'.repeat(1024)}`,
)

await withOptions({ seconds: 3, rounds: 3 }, async (options) => {
  const group = await Group.start({ folder: options.folder, longElections: true })
  try {
    await group.createTopic(TOPIC)
    const [grpc = [], http = []] = await interleave([grpcRate, httpRate], options.rounds, async (rate) =>
      rate(await group.healthy(), options),
    )
    console.log(`gRPC messages/s: ${spreadOf(grpc)}`)
    console.log(`HTTP messages/s: ${spreadOf(http)}`)
    console.log(`HTTP / gRPC: ${spreadOf(ratiosOf(http, grpc))}`)
    writeFigures(options.out, 'http', { perSecond: median(http), grpcRatio: median(ratiosOf(http, grpc)) })
  } finally {
    await group.close()
  }
})

async function grpcRate({ endpoint }: Member, { seconds, warm }: BenchOptions): Promise<number> {
  const { load } = await runLoad({ addresses: [endpoint], topic: TOPIC, seconds, warmSeconds: warm }, [])
  if (load.failed > 0) throw new Error(`a gRPC send failed: ${load.lastError}`)
  return load.messagesPerSecond
}

/** Writes prepared bytes, as the gRPC generator does, because a client library would cost more than the server. */
async function httpRate({ endpoint }: Member, { seconds, warm }: BenchOptions): Promise<number> {
  const { hostname: host, port } = new URL(`http://${endpoint}`)
  let sent = 0
  let failure: string | undefined
  const sockets = Array.from({ length: CONNECTIONS }, () => {
    let response = ''
    const callback = (bytes: number): boolean => {
      response += buffer.toString('latin1', 0, bytes)
      if (!response.endsWith('}\n')) return true
      if (response.startsWith('HTTP/1.1 200')) sent += 1
      else failure = response
      response = ''
      socket.write(REQUEST)
      return true
    }
    const buffer = Buffer.alloc(1024)
    const socket = connect({ host, port: Number(port), noDelay: true, onread: { buffer, callback } })
    socket.on('error', ({ message }) => (failure = message)).write(REQUEST)
    return socket
  })
  await sleep(warm * 1000)
  sent = 0
  const startMs = performance.now()
  await sleep(seconds * 1000)
  const rate = (sent * 1000) / (performance.now() - startMs)
  for (const socket of sockets) socket.destroy()
  if (failure !== undefined) throw new Error(`an HTTP send failed: ${failure}`)
  return rate
}
