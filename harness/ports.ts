/**
 * Ports for servers that bind them long after they are chosen. All lie below the ephemeral range, so that no outgoing
 * connection or `listen(0)` takes the port of a stopped server. A random start keeps separate runs on one machine apart.
 */
import { createServer } from 'node:net'

/** Test files that run side by side draw from disjoint sets, so this is at least the number of vitest's workers. */
const PORT_SETS = 4
const PORTS_PER_SET = 2_000
const PORT_SET = Number(process.env['VITEST_POOL_ID'] ?? 0) % PORT_SETS
const SERVER_PORTS = 'VITEST_POOL_ID' in process.env ? 12_000 / PORT_SETS : 12_000

/** A port that is free on loopback and was not returned recently. */
export const freePort = allocator(12_000 + PORT_SET * PORTS_PER_SET, PORTS_PER_SET, 1, [0])

/** A free port for a classic server. Its VIP port (minus 2) and replication port (plus 1) are free too. */
export const serverPort = allocator(20_004 + PORT_SET * SERVER_PORTS, SERVER_PORTS, 4, [-2, 0, 1])

export function serverPorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, serverPort))
}

/** For `dledger dev`: the first of three client ports, the first of three peer ports, and the port of the name server. */
export async function devPorts(): Promise<[number, number, number]> {
  for (;;) {
    const start = await freePort()
    const rest = await Promise.all(Array.from({ length: 6 }, freePort))
    if (rest.every((port, n) => port === start + 1 + n)) return [start, start + 3, start + 6]
  }
}

export function isFree(port: number, host = '127.0.0.1'): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false))
    server.listen(port, host, () => server.close(() => resolve(true)))
  })
}

/** Cycles through every `stride`th port of a range, and returns the next one that is free at all `offsets`. */
function allocator(
  first: number,
  count: number,
  stride: number,
  offsets: readonly number[],
): () => Promise<number> {
  let next = Math.floor((Math.random() * count) / stride)
  return async () => {
    for (let tried = 0; tried < count; tried += stride) {
      const port = first + ((next++ * stride) % count)
      if ((await Promise.all(offsets.map((offset) => isFree(port + offset)))).every(Boolean)) return port
    }
    throw new Error(`no port from ${first} to ${first + count} is free`)
  }
}
