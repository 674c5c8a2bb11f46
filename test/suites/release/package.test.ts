/** The package, packed in an unbuilt clone and installed from its tarball. test/suites/release installs it from Git. */
import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import {
  CHECKOUT,
  copyPackage,
  type InstalledPackage,
  installPackage,
  pack,
  publicDirectory,
} from '../integration/package/installed-package.ts'
import {
  CHECKOUT_COMMAND,
  expectUsable,
  installedFiles,
  unbuiltClone,
} from '../integration/package/package-user.ts'

const exec = promisify(execFile)
const INSTALL_MS_MAX = 900_000
const DISK_BYTES_MAX = 56 * 1024 ** 2
const FILES_MAX = 4_000

let directory = ''
let project = ''
let fromTarball: InstalledPackage

beforeAll(async () => {
  directory = publicDirectory()
  fromTarball = await installPackage(
    await pack(await unbuiltClone(directory), directory, '--ignore-scripts=false'),
  )
  project = join(directory, 'project')
  mkdirSync(join(project, 'node_modules'), { recursive: true })
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  symlinkSync(fromTarball.root, join(project, 'node_modules', 'dledger'))
}, INSTALL_MS_MAX)

afterAll(() => {
  rmSync(directory, { recursive: true, force: true })
  fromTarball?.remove()
}, INSTALL_MS_MAX)

test('an installation from a tarball runs dev, produce, consume and the client, and ignores HTTP proxies', async () => {
  await expectUsable(fromTarball, project)
})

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
    'dledger/dist/client/index.js',
    'dledger/dist/client/index.cjs',
    'dledger/dist/testing/index.js',
    'dledger/dist/broker/machine/levels.js',
    'dledger/dist/licenses.txt',
    'dledger/dist/console/browser/index.html',
    'dledger/dist/console/browser/licenses.txt',
    'dledger/bin/dledger.cjs',
  ])('resolves %s', async (path) => {
    const { stdout } = await exec(process.execPath, ['-p', `require.resolve('${path}')`], { cwd: project })
    expect(stdout.trim().endsWith(`node_modules/${path}`)).toBe(true)
  })

  test('has the licence and no sources or scripts of the checkout', () => {
    const names = readdirSync(fromTarball.root)
    expect(names).toEqual(expect.arrayContaining(['LICENSE', 'README.md', 'bin', 'dist', 'docs', 'proto']))
    expect(names.filter((name) => ['src', 'scripts', '.npmrc'].includes(name))).toEqual([])
  })

  test('is small, because it has the bundles without the modules and libraries that they contain', () => {
    const { paths, diskBytes } = installedFiles(fromTarball.root)
    const unbundled = /^dist\/(?!console\/browser\/|(?:cli|client|testing)\/[^/]+$).*\.js$/
    expect(paths.filter((path) => unbundled.test(path)).sort()).toEqual([
      'dist/broker/machine/levels.js',
      'dist/cli/dev/fault-script.js',
    ])
    const licenses = readFileSync(join(fromTarball.root, 'dist/licenses.txt'), 'utf8')
    for (const name of ['@peculiar/x509', 'hono', '@prometheus-io/client', 'yaml', 'zod']) {
      expect(paths).not.toContain(`node_modules/${name}/package.json`)
      expect(licenses).toContain(`\n${name} `)
    }
    expect(paths.length).toBeLessThan(FILES_MAX)
    expect(diskBytes).toBeLessThan(DISK_BYTES_MAX)
  })

  test('has every chunk and every library that a bundle can load', () => {
    const loads = /(?:^import (?:.* from )?|\b(?:import|__load|(?:__)?require(?:\.resolve)?)\()"([^"]+)"/gm
    const bundles = installedFiles(fromTarball.root).paths.filter((path) =>
      /^dist\/(?!console).*js$/.test(path),
    )
    const missing = bundles.flatMap((path) => {
      const file = join(fromTarball.root, path)
      const text = readFileSync(file, 'utf8')
      // The bundler heads each module with its path. The other files load no library.
      const names = /^\/\/(?:#region)? \S+\.[jt]s$/m.test(text) ? [...text.matchAll(loads)] : []
      return names.flatMap(([, name = '']) => (resolves(file, name) ? [] : [`${path}: ${name}`]))
    })
    expect(missing).toEqual([])
  })

  test('has a partition program that starts', async () => {
    const program = join(fromTarball.root, 'dist/cli/dev/fault-script.js')
    await expect(exec(process.execPath, [program, directory, 'describe'])).rejects.toMatchObject({
      stderr: expect.stringMatching(/^[^\n]*development cluster[^\n]*\n$/),
    })
  })

  test('has every file of the copy that other tests run in its place', async () => {
    const copy = await copyPackage()
    onTestFinished(() => copy.remove())
    const filesOf = ({ root }: InstalledPackage): string[] =>
      readdirSync(root, { recursive: true, encoding: 'utf8' })
    const installed = new Set(filesOf(fromTarball))
    // npm leaves out some changelogs, sources and tests of bundled dependencies.
    const needed = filesOf(copy).filter((file) =>
      /^(?!node_modules)|\.(?:[cm]?js|json|node|proto|wasm)$/.test(file),
    )
    expect(needed.filter((file) => !installed.has(file))).toEqual([])
  })

  test('has the locked version of each dependency, and no development dependency', async () => {
    const read = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'))
    const locked: Record<string, { version: string }> = read(CHECKOUT, 'package-lock.json').packages
    const installed = readdirSync(fromTarball.root, { recursive: true, encoding: 'utf8' })
      .flatMap((file) => /^((?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+)\/package\.json$/.exec(file)?.[1] ?? [])
      .map((path) => [path, read(fromTarball.root, path, 'package.json').version])
    const flags = ['--omit=dev', '--workspaces=false', '--all', '--parseable']
    const { stdout } = await exec('npm', ['ls', ...flags], { cwd: CHECKOUT })
    const expected = (stdout.match(/node_modules\/.*/g) ?? []).map((path) => [path, locked[path]?.version])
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

function resolves(file: string, name: string): boolean {
  try {
    return isBuiltin(name) || createRequire(file).resolve(name) !== ''
  } catch {
    return false
  }
}
