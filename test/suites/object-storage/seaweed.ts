/** A private SeaweedFS on loopback, behind a proxy that injects faults. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import { join } from 'node:path'
import { vi } from 'vitest'
import { freePort } from '../../../harness/ports.ts'
import { s3Client, type S3Settings } from '../../../src/backup/storage/s3-client.ts'
import { RealClock } from '../../../src/store/real-clock.ts'

const HOST = '127.0.0.1'

export interface Seaweed {
  readonly settings: S3Settings
  /** Returns true if it has taken the request, which then does not reach the store. */
  fault: ((incoming: IncomingMessage, response: ServerResponse) => boolean) | undefined
  /** Added to the store's `Date` header. */
  aheadMs: number
  /** Takes all free volumes, so that a new bucket can store no data. */
  fill(): Promise<void>
  signal(name: NodeJS.Signals): void
  close(): Promise<void>
}

/** The store has the bucket `backups`, the users `writer` and `reader`, and room for the volumes of only a few buckets. */
export async function startSeaweed(folder: string): Promise<Seaweed> {
  const identities = Object.entries({
    writer: ['Admin', 'Read', 'Write', 'List'],
    reader: ['Read', 'List'],
  }).map(([name, actions]) => ({
    name,
    actions,
    credentials: [{ accessKey: name, secretKey: 'test-secret' }],
  }))
  writeFileSync(join(folder, 'users.json'), JSON.stringify({ identities }))
  mkdirSync(join(folder, 'weed'))
  const [port, proxyPort, masterPort] = [await freePort(), await freePort(), await freePort()]
  const flags =
    `server -dir=weed -ip=${HOST} -ip.bind=${HOST} -master.port=${masterPort} -master.telemetry=false -master.volumeSizeLimitMB=256 -volume.max=16 -volume.minFreeSpace=0 -s3 -s3.port=${port} -s3.port.iceberg=0 -s3.config=users.json`.split(
      ' ',
    )
  for (const part of ['volume', 'filer']) flags.push(`-${part}.port=${await freePort()}`)
  for (const part of ['master', 'volume', 'filer', 's3']) flags.push(`-${part}.port.grpc=${await freePort()}`)
  const weed = spawn('weed', flags, {
    cwd: folder,
    stdio: 'ignore',
    env: { PATH: process.env['PATH'], HOME: folder },
  })
  await once(weed, 'spawn')
  const exited = once(weed, 'exit')
  const proxy = createServer((incoming, response) => {
    if (seaweed.fault?.(incoming, response) === true) {
      incoming.resume()
      return
    }
    const { method, url: path, headers } = incoming
    const outgoing = request({ host: HOST, port, method, path, headers }, (answer) => {
      const date = new Date(Date.parse(answer.headers.date ?? '') + seaweed.aheadMs).toUTCString()
      answer.pipe(response.writeHead(answer.statusCode ?? 502, { ...answer.headers, date }))
    })
    incoming.pipe(outgoing.on('error', () => response.destroy()))
  }).listen(proxyPort, HOST)
  const seaweed: Seaweed = {
    settings: {
      endpoint: `http://${HOST}:${proxyPort}`,
      region: 'us-east-1',
      addressing: 'path',
      accessKey: 'writer',
      secretKey: 'test-secret',
      timeoutSeconds: 120,
    },
    fault: undefined,
    aheadMs: 0,
    signal: (name) => void weed.kill(name),
    async fill() {
      const url = `http://${HOST}:${masterPort}/vol/grow?collection=filler&count=1`
      for (let isGrown = true; isGrown;) isGrown = (await fetch(url)).ok
    },
    async close() {
      weed.kill('SIGKILL')
      proxy.close().closeAllConnections()
      await exited
      // SeaweedFS leaves a socket for each port.
      for (const flag of flags.filter((one) => one.includes('.port'))) {
        rmSync(`/tmp/seaweedfs${flag.replace('.port', '').replaceAll(/[.=]/g, '-')}.sock`, { force: true })
      }
    },
  }
  const call = s3Client(seaweed.settings, 'backups', new RealClock())
  try {
    for (const key of ['', 'ready'])
      await vi.waitFor(() => call({ method: 'PUT', key, body: Buffer.from(key) }), 90_000)
  } catch (error) {
    await seaweed.close()
    throw error
  }
  return seaweed
}
