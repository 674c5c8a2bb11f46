/**
 * A whole program of its own, since the thread pool's size is fixed when a process begins. A hundred reads never end,
 * because nobody writes into the pipe that they read; the writes of a log come after all of them.
 */
import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const SOURCE = join(import.meta.dirname, '..', '..', 'src')

const PROGRAM = `
const { NodeDisk } = await import(${JSON.stringify(join(SOURCE, 'store/node-disk.ts'))})
const { LevelKv } = await import(${JSON.stringify(join(SOURCE, 'store/level-kv.ts'))})
const folder = process.argv[1]
const disk = new NodeDisk(folder)
const pipe = await disk.open('pipe', { create: false })
let readsDone = 0
// A pipe has no positions.
for (let n = 0; n < 100; n++) void pipe.read(new Uint8Array(1), -1).then(() => readsDone++)
const kv = await LevelKv.open(folder + '/tables')
const rows = Array.from({ length: 2000 }, (_, n) => ({ key: Buffer.from('k' + n), value: Buffer.alloc(2000, n) }))
let batchesDone = 0
for (let n = 0; n < 50; n++) void kv.batch(rows).then(() => batchesDone++)
const log = await disk.open('log', { create: true })
await log.write([Buffer.alloc(4096)], 0)
await log.sync()
console.log(JSON.stringify({ readsDone, batchesDone }))
// A process ends only when its threads can.
await pipe.write([Buffer.alloc(100)], -1)
process.exit(0)
`

test('a write and its sync are done while every place for reads is taken and the tables are busy', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-pool-'))
  try {
    execFileSync('mkfifo', [join(folder, 'pipe')])
    const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM, folder], {
      env: { ...process.env, UV_THREADPOOL_SIZE: '16' },
      stdio: ['ignore', 'pipe', 'inherit'],
      timeout: 25_000,
    })
    let said = ''
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      said += text
    })
    const code = await new Promise<number | null>((resolve) => child.once('exit', resolve))
    expect(code).toBe(0)
    const { readsDone, batchesDone } = JSON.parse(said) as Record<string, number>
    expect(readsDone).toBe(0)
    // Behind all batches that a pool without limits takes at once, 38 would be done.
    expect(batchesDone).toBeLessThan(25)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
})

test('the program gives the pool more threads than all readers take', () => {
  const program = readFileSync(join(SOURCE, '..', 'bin', 'dledger.cjs'), 'utf8')
  const threads = Number(/UV_THREADPOOL_SIZE \|\| '(\d+)'/.exec(program)?.[1])
  expect(threads).toBeGreaterThan(8)
})
