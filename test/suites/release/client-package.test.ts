/** The package of `npm run pack:client`, in a project outside the checkout. npm downloads NestJS and esbuild. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Group } from '../../../harness/group.ts'
import { WAIT } from '../../../harness/wait.ts'
import * as api from '../../../src/client/index.ts'
import { PROGRAM_VERSION } from '../../../src/observe/version.ts'
import { CHECKOUT, npm, publicDirectory } from '../integration/package/installed-package.ts'
import { compileApp, installedFiles } from '../integration/package/package-user.ts'

const exec = promisify(execFile)
const TOOLS = [
  '@nestjs/core@11.2.16',
  '@nestjs/common@11.2.16',
  'reflect-metadata@0.2.2',
  'rxjs@7.8.2',
  'esbuild@0.28.2',
]
/** NestJS imports these only if an application uses them. */
const OPTIONAL = [
  '@nestjs/microservices',
  '@nestjs/platform-express',
  '@nestjs/websockets',
  'class-transformer',
  'class-validator',
]
const DISK_BYTES_MAX = 10_000_000
const STAGE_MESSAGES = 200

const WORKER = `
import 'reflect-metadata'
import { setTimeout } from 'node:timers/promises'
import { Inject, Injectable, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { type Client, connect } from 'dledger'

@Injectable()
class Orders {
  private readonly stop = new AbortController()
  private running?: Promise<void>

  constructor(@Inject('client') private readonly client: Client) {}

  onApplicationBootstrap() {
    const consumer = this.client.consumer({ topic: 'orders', group: 'billing', invisibleMs: 10_000 })
    this.running = consumer.run(async (message) => {
      await setTimeout(100)
      console.log(message.text())
    }, { concurrency: 4, signal: this.stop.signal })
  }

  async onApplicationShutdown() {
    this.stop.abort()
    await this.running
    await this.client.close()
  }
}

@Module({ providers: [Orders, { provide: 'client', useFactory: () => connect({ endpoints: process.argv[2] }) }] })
class WorkerModule {}

NestFactory.createApplicationContext(WorkerModule, { logger: ['error', 'warn'] }).then((app) => {
  // enableShutdownHooks would end the process, and so hide whatever the client leaves open.
  process.once('SIGTERM', () => app.close())
})`

let project = ''

beforeAll(async () => {
  project = publicDirectory()
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  await npm(CHECKOUT, 'run', 'pack:client', project)
  await npm(project, 'install', '--offline', '--ignore-scripts', `./dledger-client-${PROGRAM_VERSION}.tgz`)
  await npm(project, 'install', '--ignore-scripts', ...TOOLS)
}, 900_000)

afterAll(() => rmSync(project, { recursive: true, force: true }))

test('takes at most 10 MB, with the licenses of what it bundles', () => {
  const root = join(project, 'node_modules', 'dledger')
  const { paths, diskBytes } = installedFiles(root)
  expect(diskBytes).toBeLessThan(DISK_BYTES_MAX)
  expect(paths).toEqual(expect.arrayContaining(['LICENSE', 'node_modules/classic-level/LICENSE']))
  expect(paths.filter((path) => /^dist\/.*\.c?js$/.test(path)).sort()).toEqual([
    'dist/client/index.cjs',
    'dist/client/index.js',
  ])
  const licenses = readFileSync(join(root, 'dist/client/licenses.txt'), 'utf8')
  for (const name of ['@grpc/grpc-js', 'protobufjs', 'zod']) expect(licenses).toContain(`\n${name} `)
})

test('has the types of the client, and the same exports for import and require, and opens a spool', async () => {
  await compileApp(project)
  const program = `import * as imported from 'dledger'
    const required = (await import('node:module')).createRequire(import.meta.url)('dledger')
    await (await required.connect({ endpoints: '127.0.0.1:1', spool: { directory: 'spool' } })).close()
    console.log(Object.keys(imported).filter((name) => imported[name] === required[name]).join())`
  writeFileSync(join(project, 'exports.js'), program)
  const { stdout } = await exec(process.execPath, ['exports.js'], { cwd: project })
  expect(stdout.trim()).toBe(Object.keys(api).sort().join())
})

test('a bundled NestJS worker loses no message through a leader kill and a SIGTERM, and exits by itself', async () => {
  const bundle = await bundleWorker()
  const group = await Group.start()
  onTestFinished(() => group.close())
  await using client = await api.connect({ endpoints: group.endpoints, timeoutMs: WAIT.timeout })
  await client.admin.createTopic('orders')
  const sent: string[] = []
  const sendStage = async (): Promise<void> => {
    const bodies = Array.from({ length: STAGE_MESSAGES }, (_, at) => `order ${sent.length + at}`)
    sent.push(...bodies)
    for (const body of bodies) await client.send('orders', { body })
  }
  const handled = new Set<string>()
  const untilHandled = (count: number): Promise<void> =>
    expect.poll(() => handled.size, WAIT).toBeGreaterThanOrEqual(count)

  await sendStage()
  const first = startWorker(bundle, group.endpoints, handled)
  await untilHandled(10)
  await (await group.leader()).signal('SIGKILL')
  await sendStage()
  // The first stage cannot reach this count, so the same process has consumed from the new leader.
  await untilHandled(STAGE_MESSAGES + 1)
  await expectCleanStop(first)

  await sendStage()
  const second = startWorker(bundle, group.endpoints, handled)
  await untilHandled(sent.length)
  await expect.poll(() => client.admin.lag('billing'), WAIT).toBe(0)
  await expectCleanStop(second)
  expect(handled).toEqual(new Set(sent))
}, 600_000)

/** Returns the path of the bundle, which has no `node_modules` above it. */
async function bundleWorker(): Promise<string> {
  const directory = publicDirectory()
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const bundle = join(directory, 'worker.mjs')
  writeFileSync(join(project, 'worker.ts'), WORKER)
  const args = [
    'worker.ts',
    '--bundle',
    '--platform=node',
    '--format=esm',
    `--outfile=${bundle}`,
    '--log-level=warning',
    '--tsconfig-raw={"compilerOptions":{"experimentalDecorators":true}}',
    "--banner:js=import { createRequire as newRequire } from 'node:module'; const require = newRequire(import.meta.url);",
    ...OPTIONAL.map((name) => `--external:${name}`),
  ]
  const { stderr } = await exec(join(project, 'node_modules/.bin/esbuild'), args, { cwd: project })
  expect(stderr).toBe('')
  return bundle
}

function startWorker(bundle: string, endpoints: readonly string[], handled: Set<string>): ChildProcess {
  const worker = spawn(process.execPath, [bundle, endpoints.join()], { stdio: ['ignore', 'pipe', 'inherit'] })
  onTestFinished(() => void worker.kill('SIGKILL'))
  createInterface(worker.stdout).on('line', (line) => handled.add(line))
  return worker
}

async function expectCleanStop(worker: ChildProcess): Promise<void> {
  const closed = once(worker, 'close', { signal: AbortSignal.timeout(WAIT.timeout) })
  expect(worker.kill('SIGTERM')).toBe(true)
  expect(await closed).toEqual([0, null])
}
