/** Ports for servers that bind them long after they are chosen. */
import { createServer } from 'node:net'

/** Below Linux's ephemeral range, so that no outgoing connection takes a port while its server is down. */
const FIRST = 20_000
const COUNT = 12_000
const STRIDE = 4

let next = Math.floor(Math.random() * (COUNT / STRIDE))

/** A free port whose VIP port (minus 2) and replication port (plus 1) are free too. */
export async function serverPort(): Promise<number> {
  for (let tried = 0; tried < COUNT; tried += STRIDE) {
    const port = FIRST + ((next++ * STRIDE) % COUNT)
    if ((await Promise.all([port - 2, port, port + 1].map(isFree))).every(Boolean)) return port
  }
  throw new Error(`no port from ${FIRST} to ${FIRST + COUNT} is free`)
}

/** `count` such ports. */
export function serverPorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, serverPort))
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
