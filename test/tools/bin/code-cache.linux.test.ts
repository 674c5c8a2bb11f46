/** The code cache of bin/run-bundle.cjs, with a small bundle in an installation of its own. */
import { execFile } from 'node:child_process'
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { crc32 } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'

const RUN_BUNDLE = join(import.meta.dirname, '..', '..', '..', 'bin', 'run-bundle.cjs')
const OTHER_USER = 65_534
const isRoot = process.geteuid?.() === 0
const MAIN = `'use strict'
process.umask(0o077)
if (process.argv.includes('flag')) require('node:v8').setFlagsFromString('--semi-space-growth-factor=1')
console.log(require('./chunk.cjs').word())
if (process.argv.includes('flag')) require('node:diagnostics_channel').channel('dledger:save-code-cache').publish()
if (process.argv.includes('import')) module.importPackage('node:os').then(({ EOL }) => console.log(EOL.length))
if (process.argv.includes('fail')) throw new Error('failed')`

class Installation {
  readonly root = mkdtempSync(join(tmpdir(), 'dledger-code-cache-'))
  readonly main = join(this.root, 'cli', 'main.cjs')
  readonly cache = join(this.root, 'code-cache')
  readonly launcher = join(this.root, 'launcher.cjs')

  constructor() {
    onTestFinished(() => rmSync(this.root, { recursive: true }))
    mkdirSync(join(this.root, 'cli'))
    writeFileSync(this.main, MAIN)
    const launch = `require(${JSON.stringify(RUN_BUNDLE)})(${JSON.stringify(this.main)}, process.argv.slice(2))`
    writeFileSync(this.launcher, launch)
    this.setWord('actual')
  }

  setWord(word: string): void {
    writeFileSync(join(this.root, 'cli', 'chunk.cjs'), `exports.word = () => '${word}'`)
  }

  async run(args: readonly string[] = [], node: readonly string[] = [process.execPath]): Promise<string> {
    const [program = '', ...options] = node
    const { stdout, stderr } = await promisify(execFile)(program, [...options, this.launcher, 'say', ...args])
    return `${stdout}${stderr}`.trim()
  }

  get chunkFile(): string {
    return join(this.cache, readdirSync(this.cache).find((name) => name.endsWith('-chunk')) ?? 'missing')
  }

  /** Fills the cache with code that prints `cached`, so that the output shows whether the cache was used. */
  async mark(args: readonly string[] = []): Promise<void> {
    this.setWord('cached')
    await this.run(args)
    this.setWord('actual')
    const bytes = readFileSync(this.chunkFile)
    bytes.writeUInt32LE(crc32(readFileSync(join(this.root, 'cli', 'chunk.cjs'))), 0)
    writeFileSync(this.chunkFile, bytes)
  }
}

test.each([[[]], [['flag']]])('the second run uses the cache and does not write it (%j)', async (args) => {
  const installation = new Installation()
  await installation.mark(args)
  const { ino } = statSync(installation.chunkFile)
  expect(await installation.run(args)).toBe('cached')
  expect(statSync(installation.chunkFile).ino).toBe(ino)
})

test('every user can read the cache, whatever the umask is', async () => {
  const installation = new Installation()
  await installation.run()
  expect([installation.cache, installation.chunkFile].map((path) => statSync(path).mode & 0o777)).toEqual([
    0o755, 0o644,
  ])
})

test('a changed source of the same length is compiled again', async () => {
  const installation = new Installation()
  await installation.run()
  installation.setWord('edited')
  expect(await installation.run()).toBe('edited')
})

test.each<[string, (file: string) => void]>([
  ['empty', (file) => truncateSync(file, 0)],
  ['truncated', (file) => truncateSync(file, statSync(file).size - 16)],
  [
    'corrupt',
    (file) => writeFileSync(file, readFileSync(file, 'latin1').replace('cached', 'broken'), 'latin1'),
  ],
  ['writable by others', (file) => chmodSync(file, 0o664)],
  [
    'a link',
    (file) => {
      renameSync(file, `${file}.target`)
      symlinkSync(`${file}.target`, file)
    },
  ],
])('a file that is %s is ignored and replaced', async (_what, damage) => {
  const installation = new Installation()
  await installation.mark()
  damage(installation.chunkFile)
  expect(await installation.run()).toBe('actual')
  expect(readFileSync(installation.chunkFile, 'latin1')).toContain('actual')
})

test('a directory that others can write is neither read nor written', async () => {
  const installation = new Installation()
  await installation.mark()
  chmodSync(installation.cache, 0o777)
  expect(await installation.run()).toBe('actual')
  expect(readFileSync(installation.chunkFile, 'latin1')).toContain('cached')
})

test.runIf(isRoot).each(['cache', 'chunkFile'] as const)("another user's %s is not read", async (path) => {
  const installation = new Installation()
  await installation.mark()
  chownSync(installation[path], OTHER_USER, OTHER_USER)
  expect(await installation.run()).toBe('actual')
})

test.runIf(isRoot)("root does not write to a user's installation", async () => {
  const installation = new Installation()
  chownSync(installation.main, OTHER_USER, OTHER_USER)
  expect(await installation.run()).toBe('actual')
  expect(existsSync(installation.cache)).toBe(false)
})

test.each(['--no-lazy', '--enable-source-maps'])(
  'a run with %s does not use the cache of a plain run',
  async (flag) => {
    const installation = new Installation()
    await installation.mark()
    expect(await installation.run([], [process.execPath, flag])).toBe('actual')
    expect(await installation.run()).toBe('cached')
  },
)

test('a run succeeds silently if the cache cannot be created', async () => {
  const installation = new Installation()
  writeFileSync(installation.cache, '')
  expect(await installation.run()).toBe('actual')
})

test('a failed write leaves no file', async () => {
  const installation = new Installation()
  const limited = ['sh', '-c', 'ulimit -f 0 && exec "$@"', 'sh', process.execPath]
  expect(await installation.run([], limited)).toBe('actual')
  expect(readdirSync(installation.cache)).toEqual([])
})

test('twenty first runs at once leave one complete cache', { timeout: 120_000 }, async () => {
  const installation = new Installation()
  const outputs = await Promise.all(Array.from({ length: 20 }, () => installation.run()))
  expect(new Set(outputs)).toEqual(new Set(['actual']))
  expect(readdirSync(installation.cache)).toHaveLength(2)
  const { ino } = statSync(installation.chunkFile)
  await installation.run()
  expect(statSync(installation.chunkFile).ino).toBe(ino)
})

test('a write deletes the oldest files beyond 64 MiB', async () => {
  const installation = new Installation()
  mkdirSync(installation.cache, 0o755)
  for (const seconds of [1, 2, 3]) {
    const file = join(installation.cache, `old-${seconds}`)
    writeFileSync(file, '')
    truncateSync(file, 30 * 2 ** 20)
    utimesSync(file, seconds, seconds)
  }
  await installation.run()
  expect(readdirSync(installation.cache).filter((name) => name.startsWith('old'))).toEqual(['old-2', 'old-3'])
})

test('help and a failed run write no cache', async () => {
  const installation = new Installation()
  await installation.run(['--help'])
  await expect(installation.run(['fail'])).rejects.toThrow('failed')
  expect(existsSync(installation.cache)).toBe(false)
})

test('cached code imports packages, and its stack traces name the file and line', async () => {
  const installation = new Installation()
  await installation.mark()
  expect(await installation.run(['import'])).toBe('cached\n1')
  await expect(installation.run(['fail'])).rejects.toThrow(`${installation.main}:7:42`)
})
