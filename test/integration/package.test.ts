/** The package from an unbuilt clone, installed in both ways and used outside the checkout by a user other than root. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join, relative } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { freePort } from '../../harness/ports.ts'
import {
  CHECKOUT,
  type InstalledPackage,
  installation,
  installPackage,
  npm,
  pack,
  publicDirectory,
  UNPRIVILEGED,
} from './installed-package.ts'

const exec = promisify(execFile)
const INSTALL_MS_MAX = 600_000
const RUN_MS_MAX = 60_000
/** What .gitignore names, and the large directories that the build does not read. */
const NOT_CLONED =
  /^(?:\.git|\.dledger|\.interop|node_modules|dist(?:-.*)?|coverage|.*-runs|test|jepsen-like|bench)$/
const CHECKOUT_COMMAND = /npm run cli|npm start|node bin\//

/** A user's program. The expected error proves that the types are not `any`. */
const APP = `
import { connect, DledgerError, type SendResult } from 'dledger'
declare const process: { argv: string[] }

const client = await connect({ endpoints: process.argv[2] ?? '' })
const sent: SendResult = await client.send('hello', { body: 'from the library' })
for await (const message of client.consumer({ topic: 'hello', group: 'me' })) {
  await message.ack()
  if (message.messageId !== sent.messageId) continue
  console.log(sent.status + ': ' + message.text())
  break
}
// @ts-expect-error A number is not a body.
const refused = await client.send('hello', { body: 1 }).catch((error: unknown) => error)
if (!(refused instanceof DledgerError)) throw new Error('a number was sent')
await client.close()
`

let directory = ''
let project = ''
let fromTarball: InstalledPackage
let fromGit: InstalledPackage

beforeAll(async () => {
  directory = publicDirectory()
  project = join(directory, 'project')
  const clone = await unbuiltClone()
  mkdirSync(project)
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  const installTarball = async (): Promise<void> => {
    fromTarball = await installPackage(await pack(clone, directory, '--ignore-scripts=false'))
  }
  await Promise.all([
    installTarball(),
    npm(project, 'install', '--ignore-scripts=false', `git+file://${clone}`),
  ])
  fromGit = installation(
    project,
    join(project, 'node_modules', '.bin'),
    join(project, 'node_modules', 'dledger'),
  )
  await compileApp()
}, INSTALL_MS_MAX)

afterAll(() => {
  rmSync(directory, { recursive: true, force: true })
  fromTarball?.remove()
}, INSTALL_MS_MAX)

test.each([
  ['a tarball', () => fromTarball],
  ['a Git repository', () => fromGit],
])(
  'an installation from %s runs dev, produce, consume and the client, and ignores HTTP proxies',
  async (_source, get) => {
    const proxy = await countingProxy()
    const installed = get()
    const cwd = publicDirectory()
    onTestFinished(() => rmSync(cwd, { recursive: true, force: true }))
    chmodSync(cwd, 0o777)
    const proxies = {
      https_proxy: proxy.url,
      http_proxy: proxy.url,
      grpc_proxy: proxy.url,
      no_proxy: '',
      no_grpc_proxy: '',
    }
    const options = { ...UNPRIVILEGED, cwd, env: { ...installed.env, ...proxies, HOME: cwd } }
    const cli = async (...args: readonly string[]): Promise<string> => {
      const running = exec(join(installed.bin, 'dledger-cli'), args, { ...options, timeout: RUN_MS_MAX })
      running.child.stdin?.end()
      const { stdout, stderr } = await running
      return stdout + stderr
    }

    const dev = spawn(
      join(installed.bin, 'dledger'),
      ['dev', '--nodes', '1', ...(await portFlags())],
      options,
    )
    const exited = once(dev, 'exit')
    let output = ''
    for (const stream of [dev.stdout, dev.stderr])
      stream.on('data', (chunk: Buffer) => (output += chunk.toString()))
    try {
      await expect.poll(() => output, { timeout: RUN_MS_MAX }).toMatch(/Ctrl-C stops|^error/m)
      expect(output).toContain('  dledger-cli produce hello')
      expect(output).not.toMatch(CHECKOUT_COMMAND)
      expect(output).not.toContain('Warning:')
      expect(await cli('produce', 'hello', 'first message')).toMatch(/^Sent to hello/)
      expect(await cli('consume', 'hello', '-g', 'me', '-n', '1')).toContain('first message')
      await expect(cli('produce', 'absent', 'x')).rejects.toThrow('dledger-cli topic create absent')
      const endpoints = /clients +(\S+)/.exec(output)?.[1] ?? ''
      const client = await exec(join(installed.bin, 'node'), [join(project, 'app.js'), endpoints], {
        ...options,
        timeout: RUN_MS_MAX,
      })
      expect(client).toEqual({ stdout: 'stored: from the library\n', stderr: '' })
      expect(proxy.connections()).toBe(0)
    } finally {
      dev.kill('SIGTERM')
      await exited
    }
    expect(dev.exitCode).toBe(0)
  },
)

describe('an installed package', () => {
  test.each([
    ['dledger', ['--help'], 'Usage: dledger '],
    ['dledger', ['dev', '--help'], '  dledger dev --reset'],
    ['dledger', ['broker', '--help'], '  dledger broker -c'],
    ['dledger-cli', ['--help'], 'Usage: dledger-cli '],
    ['dledger-cli', ['topic', 'create', '--help'], '  dledger-cli topic create'],
  ])('names its own programs in %s %j', async (program, args, expected) => {
    const { stdout } = await exec(join(fromTarball.bin, program), args, { env: fromTarball.env })
    expect(stdout).toContain(expected)
    expect(stdout).not.toMatch(CHECKOUT_COMMAND)
  })

  test.each([
    'dledger/package.json',
    'dledger/proto/apache/rocketmq/v2/service.proto',
    'dledger/dist/client/messaging.js',
    'dledger/dist/console/index.html',
    'dledger/dist/console/licenses.txt',
    'dledger/bin/dledger.cjs',
  ])('resolves %s', async (path) => {
    const { stdout } = await exec(process.execPath, ['-p', `require.resolve('${path}')`], { cwd: project })
    expect(stdout.trim().endsWith(`node_modules/${path}`)).toBe(true)
  })

  test('has the licence and no sources or scripts of the checkout', () => {
    const names = readdirSync(fromTarball.root)
    expect(names).toEqual(expect.arrayContaining(['LICENSE', 'README.md', 'bin', 'dist', 'proto']))
    expect(names.filter((name) => ['src', 'scripts', '.npmrc'].includes(name))).toEqual([])
  })

  test('has the locked version of each dependency, and no development dependency', () => {
    const read = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'))
    const locked: Record<string, { version: string; dev?: true; optional?: true }> = read(
      CHECKOUT,
      'package-lock.json',
    ).packages
    const installed = readdirSync(fromTarball.root, { recursive: true, encoding: 'utf8' })
      .flatMap((file) => /^((?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+)\/package\.json$/.exec(file)?.[1] ?? [])
      .map((path) => [path, read(fromTarball.root, path, 'package.json').version])
    const expected = Object.entries(locked)
      .filter(
        ([path, { dev, optional }]) =>
          path !== '' && !dev && (!optional || installed.some(([one]) => one === path)),
      )
      .map(([path, { version }]) => [path, version])
    expect(Object.fromEntries(installed)).toEqual(Object.fromEntries(expected))
  })

  test('explains what to do if npm packed it without building it', async () => {
    const root = join(directory, 'unbuilt')
    cpSync(join(fromTarball.root, 'bin'), join(root, 'bin'), { recursive: true })
    await expect(exec(process.execPath, [join(root, 'bin', 'dledger.cjs'), 'dev'])).rejects.toMatchObject({
      code: 78,
      stderr: expect.stringMatching(/did not run the "prepare" script.*"npm pack"/),
    })
  })
})

/** Commits the working tree, with its uncommitted changes, to a new repository without `node_modules` and `dist`. */
async function unbuiltClone(): Promise<string> {
  const clone = join(directory, 'clone')
  cpSync(CHECKOUT, clone, { recursive: true, filter: (path) => !NOT_CLONED.test(relative(CHECKOUT, path)) })
  const settings = ['user.name=Test', 'user.email=test@example.invalid', 'commit.gpgsign=false'].flatMap(
    (one) => ['-c', one],
  )
  // In a Git hook, variables such as GIT_DIR would point these commands at the checkout.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_')))
  for (const args of [['init'], ['add', '--all'], ['commit', '--message', 'Snapshot']]) {
    await exec('git', [...settings, ...args], { cwd: clone, env })
  }
  return clone
}

/** Type-checks and compiles the user's program, and the package's declarations, with nothing else installed. */
async function compileApp(): Promise<void> {
  const compilerOptions = {
    strict: true,
    target: 'ES2022',
    module: 'NodeNext',
    skipLibCheck: false,
    types: [],
  }
  writeFileSync(join(project, 'app.ts'), APP)
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['app.ts'] }))
  const compiler = join(CHECKOUT, 'node_modules', 'typescript', 'bin', 'tsc')
  await exec(process.execPath, [compiler, '-p', project]).catch((error: { stdout: string }) => {
    throw new Error(`a program that imports the package does not compile:\n${error.stdout}`)
  })
}

/** A proxy that refuses every request and counts them. */
async function countingProxy(): Promise<{ readonly url: string; connections(): number }> {
  let count = 0
  const server = createServer((socket) => {
    count += 1
    socket.destroy()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, connections: () => count }
}

async function portFlags(): Promise<string[]> {
  const flags = ['--port', '--peer-port', '--namesrv-port', '--metrics-port']
  const ports = await Promise.all(flags.map(() => freePort()))
  return flags.flatMap((flag, at) => [flag, `${ports[at]}`])
}
