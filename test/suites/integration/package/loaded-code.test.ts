/** The code that a server or a command loads. Whatever it does not need must load on demand. */
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { cliProgram } from '../../../../harness/clients/cli.ts'
import { Group } from '../../../../harness/group.ts'
import { freePort } from '../../../../harness/ports.ts'
import { killHard, PROGRAM, projectFolder, sendSignal, startLogged } from '../../../../harness/processes.ts'
import { eventually } from '../../../../harness/wait.ts'
import { PROGRAM_VERSION } from '../../../../src/observe/version.ts'

const START_MS_MAX = 60_000
const SHARED_PACKAGES = [
  '@exodus/bytes',
  '@grpc/grpc-js',
  '@noble/hashes',
  'commander',
  'pino',
  'protobufjs8',
  'yaml',
  'zod',
]
/** The other commands, the console, MQTT and AMQP connections, and the parts of zod that nothing uses. */
const UNNEEDED =
  /(dev|init|cert)-command\.ts$|mqtt\/(codec|session)\/|amqp\/(codec|endpoint)\/|(mqtt|amqp)\/listeners\.ts$|console\/server\/views\/|zod\/v4\/locales\/(?!en\.js)/

/** A preloaded module that records the URLs of all scripts, the .proto files, and the last argument of each child. */
const PROBE = `const seen = { protos: [], children: [] }
const fs = require('node:fs')
const read = fs.readFileSync
fs.readFileSync = (path, options) => {
  if (String(path).endsWith('.proto')) seen.protos.push(path)
  return read(path, options)
}
require('node:diagnostics_channel').subscribe('child_process', ({ process: child }) =>
  child.on('spawn', () => seen.children.push(child.spawnargs.at(-1))))
process.on('exit', () => {
  const session = new (require('node:inspector').Session)()
  const urls = []
  session.connect()
  session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url))
  session.post('Debugger.enable')
  session.disconnect()
  fs.writeFileSync(__dirname + '/seen.json', JSON.stringify({ ...seen, urls }))
})`

function probe() {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-loaded-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  writeFileSync(join(directory, 'probe.cjs'), PROBE)
  const seen = (key: 'urls' | 'protos' | 'children'): string[] =>
    JSON.parse(readFileSync(join(directory, 'seen.json'), 'utf8'))[key]
  const scripts = (): string[] =>
    seen('urls')
      .filter((url) => url.startsWith('file:'))
      .map((url) => fileURLToPath(url))
  return {
    directory,
    nodeOptions: ['--require', join(directory, 'probe.cjs')],
    scripts,
    names: (key: 'protos' | 'children') => seen(key).map((path) => basename(path)),
    unbundled: () => scripts().filter((path) => path.includes('node_modules')),
    /** The loaded files, with each bundle replaced by its sources. */
    loaded: () =>
      scripts().flatMap((path) =>
        path.startsWith(join(projectFolder(), 'dist')) ? sourcesOf(path) : [path],
      ),
  }
}

async function run(program: string, args: readonly string[]) {
  const probed = probe()
  return {
    ...probed,
    ...(await promisify(execFile)(process.execPath, [...probed.nodeOptions, program, ...args])),
  }
}

function sourcesOf(bundle: string): string[] {
  return readFileSync(bundle, 'utf8').match(/(?<=^\/\/(?:#region)? )\S+\.[jt]s$/gm) ?? []
}

/** The direct dependencies that are loaded but not `allowed`. */
function otherDependencies(files: readonly string[], allowed: readonly string[]): string[] {
  const [own, bundled] = ['package.json', 'src/bundled/package.json'].map((path) =>
    JSON.parse(readFileSync(join(projectFolder(), path), 'utf8')),
  )
  return Object.keys({ ...own.dependencies, ...own.devDependencies, ...bundled.dependencies }).filter(
    (name) => !allowed.includes(name) && files.some((file) => file.includes(`node_modules/${name}/`)),
  )
}

test('an idle member loads only what it needs', async () => {
  const { nodeOptions, loaded, unbundled, names } = probe()
  const config = { listen: { metrics: `127.0.0.1:${await freePort()}` } }
  const group = await Group.start({ count: 1, config, nodeOptions: () => nodeOptions })
  onTestFinished(() => group.close())
  await group.member(1).signal('SIGTERM')
  const files = loaded()
  expect(files).toContainEqual(expect.stringMatching(/member\/start-member\.ts$/))
  expect(files.filter((file) => UNNEEDED.test(file))).toEqual([])
  expect(otherDependencies(files, [...SHARED_PACKAGES, 'level'])).toEqual([])
  expect(unbundled()).toEqual([])
  expect(names('protos')).toEqual([])
  // One process signs both the CA and the certificate of a new member.
  expect(names('children')).toEqual(['x509.cjs'])
})

test('an idle name server loads only what it needs', async () => {
  const { directory, nodeOptions, loaded } = probe()
  const [configFile, logFile] = [join(directory, 'namesrv.yaml'), join(directory, 'log')]
  writeFileSync(configFile, `listen: 127.0.0.1:${await freePort()}`)
  const server = startLogged([...nodeOptions, PROGRAM, 'namesrv', '-c', configFile], logFile)
  onTestFinished(() => killHard(server))
  await eventually(() => expect(readFileSync(logFile, 'utf8')).toContain('boot success'), START_MS_MAX)
  await sendSignal(server, 'SIGTERM')
  const files = loaded()
  expect(files).toContainEqual(expect.stringMatching(/namesrv\/server\.ts$/))
  expect(files.filter((file) => UNNEEDED.test(file) || file.endsWith('member/start-member.ts'))).toEqual([])
  expect(otherDependencies(files, SHARED_PACKAGES)).toEqual([])
})

test.each([PROGRAM, cliProgram()])('--version loads only the launcher (%#)', async (program) => {
  const { stdout, scripts } = await run(program, ['--version'])
  expect(stdout).toBe(`${PROGRAM_VERSION}\n`)
  expect(new Set(scripts().map((path) => basename(path)))).toEqual(
    new Set(['probe.cjs', basename(program), 'launch.cjs', 'node-version.cjs']),
  )
})

describe('a command', () => {
  const FILES_MAX = 40
  const CODE_BYTES_MAX = 1_200_000
  let group: Group
  beforeAll(async () => {
    group = await Group.start({ count: 1 })
    await group.createTopic('orders')
  })
  afterAll(() => group.close())

  test.each([
    ['status', '--wait healthy'],
    ['topic', 'create payments'],
    ['produce', 'orders first'],
  ])('%s loads only what it needs, and Node prints no warning', async (name, args) => {
    const line = ['--timeout', '60s', name, ...args.split(' '), '-e', group.endpoints.join()]
    const { stderr, loaded, scripts, unbundled, names } = await run(cliProgram(), line)
    expect(stderr).not.toContain('(node:')
    expect(loaded()).toContainEqual(expect.stringContaining(`/${name}-command.ts`))
    expect(
      otherDependencies(loaded(), [
        '@exodus/bytes',
        '@grpc/grpc-js',
        '@noble/hashes',
        'cli-table3',
        'commander',
        'protobufjs8',
      ]),
    ).toEqual([])
    expect(unbundled()).toEqual([])
    expect(scripts().length).toBeLessThan(FILES_MAX)
    expect(scripts().reduce((bytes, path) => bytes + readFileSync(path).length, 0)).toBeLessThan(
      CODE_BYTES_MAX,
    )
    expect(names('protos')).toEqual([])
  })
})
