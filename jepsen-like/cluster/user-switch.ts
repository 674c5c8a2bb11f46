/**
 * A user-space switch for kernels without netem. Hosts route slow or lossy traffic through a VXLAN tunnel to this
 * program, which delays or drops each frame. It reads the link settings from a file of lines
 * `FROM TO DELAY_MS JITTER_MS LOSS_PERCENT`, where FROM and TO are addresses. The last line for a pair wins.
 *
 *   node user-switch.ts HOST PORT FILE
 */
import { createSocket } from 'node:dgram'
import { readFileSync, statSync } from 'node:fs'
import { fillChecksum, wayOf } from './frame-fix.ts'

const READ_MS = 50
const BUFFER_BYTES = 4 * 1024 * 1024

interface Quality {
  readonly host: string
  readonly delayMs: number
  readonly jitterMs: number
  readonly loss: number
}

const [host = '', port = '4789', file = ''] = process.argv.slice(2)
let pairs = new Map<string, Quality>()
let seen = 0

setInterval(() => {
  const changed = statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0
  if (changed !== seen) pairs = changed === 0 ? new Map() : readPairs()
  seen = changed
}, READ_MS)

const socket = createSocket({ type: 'udp4', recvBufferSize: BUFFER_BYTES, sendBufferSize: BUFFER_BYTES })
socket.on('message', (frame) => {
  const way = wayOf(frame)
  const quality = way === undefined ? undefined : pairs.get(`${way.from} ${way.to}`)
  if (quality === undefined || Math.random() * 100 < quality.loss) return
  fillChecksum(frame)
  // Jitter reorders frames, as on a bad link.
  const delayMs = quality.delayMs + (Math.random() * 2 - 1) * quality.jitterMs
  setTimeout(() => socket.send(frame, Number(port), quality.host), Math.max(0, delayMs))
})
socket.bind(Number(port), host)

function readPairs(): Map<string, Quality> {
  const lines = readFileSync(file, 'utf8').split('\n').filter(Boolean)
  return new Map(
    lines.map((line) => {
      const [from = '', to = '', delay, jitter, loss] = line.split(' ')
      const quality = { host: to, delayMs: Number(delay), jitterMs: Number(jitter), loss: Number(loss) }
      return [`${lastOf(from)} ${lastOf(to)}`, quality]
    }),
  )
}

function lastOf(address: string): string {
  return address.split('.').at(-1) ?? ''
}
