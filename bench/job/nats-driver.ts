/** The driver for NATS JetStream, whose addresses are ports. A body starts with the number of its message. */
import { connect, type Socket } from 'node:net'
import { openNats } from '../compare/nats-connection.ts'
import { type Clients, countConsumed, serveTurns, type Session } from './serve-turns.ts'
import { BODY_BYTES, groupName, PREFETCH, PRODUCERS } from './turn.ts'

const CRLF_BYTES = 2
const LINE_FEED = 0x0a

await serveTurns({
  produce,
  consume(session, onConsumed) {
    const sockets = session.turn.receiveFrom.map((port, group) =>
      pull(session, Number(port), group, onConsumed),
    )
    return { pump: () => undefined, close: () => sockets.forEach((socket) => socket.destroy()) }
  },
})

function produce({ turn, tally, backlog }: Session): Clients {
  let sendsMax = turn.backlog || Number.POSITIVE_INFINITY
  let number = 0
  let next = 0
  const startedAt = performance.now()
  const producers = Array.from({ length: PRODUCERS }, () => {
    const { socket, inbox } = openNats(Number(turn.sendTo), (_token, payload) => {
      producer.inflight--
      if (payload.includes('"error"')) tally.failed({ code: 0, message: payload })
      else tally.sent++
    })
    socket.on('data', () => pump(performance.now()))
    const frame = Buffer.from(`PUB ${turn.topic} ${inbox}.0 ${BODY_BYTES}\r\n${'x'.repeat(BODY_BYTES)}\r\n`)
    const producer = { socket, frame, inflight: 0, numbers: [] as number[] }
    return producer
  })

  function pump(now: number): void {
    for (let skipped = 0; skipped < PRODUCERS; next = (next + 1) % PRODUCERS) {
      const dueAt = turn.rate === 0 ? now : startedAt + (1000 * number) / turn.rate
      if (dueAt > now || number >= sendsMax || backlog.isFull) break
      const producer = producers[next]
      if (producer === undefined || producer.inflight === turn.inflight) {
        skipped++
        continue
      }
      skipped = 0
      producer.inflight++
      producer.numbers.push(number++)
      backlog.started(1, dueAt)
    }
    for (const { socket, frame, numbers } of producers) {
      if (numbers.length === 0) continue
      const frames = Buffer.allocUnsafe(numbers.length * frame.length).fill(frame)
      numbers
        .splice(0)
        .forEach((value, n) => frames.writeUInt32BE(value, (n + 1) * frame.length - BODY_BYTES - CRLF_BYTES))
      socket.write(frames)
    }
  }

  function close(): void {
    sendsMax = 0
    for (const { socket } of producers) socket.destroy()
  }

  return { pump, close }
}

/** Like the official clients, it asks for more when half of the prefetch has arrived, and awaits no reply to an acknowledgement. */
function pull(session: Session, port: number, group: number, onConsumed: () => void): Socket {
  const { turn, tally, backlog } = session
  const name = groupName(turn.topic, group)
  const batch = PREFETCH / 2
  const body = JSON.stringify({ batch })
  const request = `PUB $JS.API.CONSUMER.MSG.NEXT.${turn.topic}.${name} _INBOX.${name} ${body.length}\r\n${body}\r\n`
  const socket = connect({ host: '127.0.0.1', port, noDelay: true })
  socket.write(`CONNECT {"verbose":false,"headers":true}\r\nSUB _INBOX.${name} 1\r\n${request}${request}`)
  let rest: Buffer = Buffer.alloc(0)
  let received = 0
  return socket.on('data', (chunk: Buffer) => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk])
    const [now, before] = [performance.now(), received]
    let out = ''
    let at = 0
    for (let end = bytes.indexOf(LINE_FEED) + 1; end > 0; end = bytes.indexOf(LINE_FEED, at) + 1) {
      const line = bytes.toString('latin1', at, end - CRLF_BYTES)
      if (line.startsWith('MSG ')) {
        if (end + BODY_BYTES + CRLF_BYTES > bytes.length) break
        tally.interval.endToEndLatency.add(now - (backlog.dueAt(bytes.readUInt32BE(end)) ?? 0))
        out += `PUB ${line.slice(line.indexOf('$JS.ACK'), line.lastIndexOf(' '))} 0\r\n\r\n`
        if (++received % batch === 0) out += request
        end += BODY_BYTES + CRLF_BYTES
      } else if (line === 'PING') out += 'PONG\r\n'
      else if (!line.startsWith('INFO '))
        throw new Error(`NATS answered ${bytes.toString('latin1', at, at + 200)}`)
      at = end
    }
    rest = bytes.subarray(at)
    if (out !== '') socket.write(out, 'latin1')
    countConsumed(session, received - before)
    onConsumed()
  })
}
