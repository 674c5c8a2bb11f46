/** The ready time of `dev --ephemeral` relative to `node -e 0`, its resident memory, and twenty clusters at once. */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { type Ephemeral, startEphemeral } from '../../harness/ephemeral.ts'
import { writeFigures } from '../support/figures.ts'
import { withOptions } from '../support/options.ts'
import { median, printTable, short } from '../support/report.ts'

const AT_ONCE = 20

await withOptions({ seconds: 1, rounds: 11 }, async ({ folder, rounds, out }) => {
  // Loading extra certificates at every start would flatter the ratio.
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined, TMPDIR: folder }
  const start = (): Promise<Ephemeral> => startEphemeral(['--topic', 'orders'], env)
  const referenceMs: number[] = []
  const readyMs: number[] = []
  const megabytes: number[] = []
  // The first start fills the code cache.
  await (await start())[Symbol.asyncDispose]()
  for (let round = 0; round < rounds; round++) {
    let startMs = performance.now()
    execFileSync(process.execPath, ['-e', '0'], { env })
    referenceMs.push(performance.now() - startMs)
    startMs = performance.now()
    await using broker = await start()
    readyMs.push(performance.now() - startMs)
    megabytes.push(residentMegabytes(broker))
  }

  const startMs = performance.now()
  const brokers = await Promise.all(Array.from({ length: AT_ONCE }, start))
  const allReadyMs = performance.now() - startMs
  await Promise.all(brokers.map(exchangeMessage))
  for (const broker of brokers) await broker[Symbol.asyncDispose]()

  printTable(
    [`Node ${process.versions.node}`, 'measured', 'target'],
    [
      ['node -e 0, median ms', short(median(referenceMs)), ''],
      ['ready, median ms', short(median(readyMs)), ''],
      ['ready, ratio', short(median(readyMs) / median(referenceMs)), '20'],
      ['resident when ready, median MB', short(median(megabytes)), '130'],
      [`${AT_ONCE} at once, all ready, ms`, short(allReadyMs), ''],
      ['directories left', String(readdirSync(folder).length), '0'],
    ],
  )
  writeFigures(out, 'dev', { readyMs: median(readyMs), megabytes: median(megabytes) })
})

function residentMegabytes({ child }: Ephemeral): number {
  const kibibytes = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1]
  return (Number(kibibytes) * 1024) / 1e6
}

/** Throws unless the broker returns its own message and no other. */
async function exchangeMessage({ http, directory }: Ephemeral): Promise<void> {
  const url = `${http}/v1/topics/orders`
  await fetch(`${url}/messages`, { method: 'POST', body: directory })
  const response = await fetch(`${url}/groups/bench/receive?max=10&wait=20`, { method: 'POST' })
  const received = (await response.json()) as { messages?: { body: string }[] }
  if (received.messages?.map(({ body }) => body).join() !== directory)
    throw new Error(`${http} returned ${JSON.stringify(received)}`)
}
