/**
 * A link to a second site, as TCP proxies before the standbys' peer ports. Standbys dial the first site directly, so
 * the whole round trip is added on the way to them. Connections within the second site pass unchanged.
 */
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { freePort } from '../../harness/ports.ts'
import { sleep } from '../../harness/wait.ts'
import { FRAME_HEADER_BYTES } from '../../src/dledger/peers/frame-codec.ts'
import { decodeHello } from '../../src/dledger/peers/greeting-codec.ts'

const HOST = '127.0.0.1'

export class SiteLink {
  /** The bytes that the first site has sent on the connections that it dialled. */
  bytes = 0
  /** Shared by all connections. */
  bytesPerSecond = Number.POSITIVE_INFINITY
  readonly #roundTripMs: number
  readonly #firstSite: readonly number[]
  #freeAt = 0

  /** `firstSite`: the ids of the members whose connections cross the link. */
  constructor(roundTripMs: number, firstSite: readonly number[]) {
    this.#roundTripMs = roundTripMs
    this.#firstSite = firstSite
  }

  /** Returns the address of a new proxy for a peer port. */
  async proxy(peerPort: number): Promise<string> {
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ host: HOST, port: peerPort, noDelay: true })
      const close = (): void => [near, far].forEach((socket) => socket.destroy())
      far.on('error', close).pipe(near)
      this.#carry(near, far).then(close, close)
    })
    const port = await freePort()
    await once(server.listen(port, HOST).unref(), 'listening')
    return `${HOST}:${port}`
  }

  async #carry(near: AsyncIterable<Buffer>, far: Socket): Promise<void> {
    let crosses: boolean | undefined
    for await (const chunk of near) {
      crosses ??= this.#firstSite.includes(decodeHello(chunk.subarray(FRAME_HEADER_BYTES)).fromId)
      if (!crosses) {
        far.write(chunk)
        continue
      }
      this.bytes += chunk.length
      const now = performance.now()
      this.#freeAt = Math.max(now, this.#freeAt) + (1_000 * chunk.length) / this.bytesPerSecond
      if (this.#freeAt - now >= 1) await sleep(this.#freeAt - now)
      setTimeout(() => far.write(chunk), this.#roundTripMs)
    }
  }
}
