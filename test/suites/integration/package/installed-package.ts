/** The package as a user gets it: packed and installed by npm, outside the checkout. npm downloads its dependencies. */
import { execFile } from 'node:child_process'
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, delimiter, dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { packageEntries } from '../../../../src/ops/deploy/release/release.ts'

/** The checkout under test. */
export const CHECKOUT = join(import.meta.dirname, '..', '..', '..', '..')

const exec = promisify(execFile)
const NOBODY = 65_534
const NPM_MS_MAX = 400_000

/** Spawn options for a user other than root: `nobody` if the tests run as root, otherwise the current user. */
export const UNPRIVILEGED: { readonly uid?: number; readonly gid?: number } =
  process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {}

/** An installation that every user can read and run. */
export interface InstalledPackage {
  /** The directory with `dledger` and `dledger-cli`. */
  readonly bin: string
  /** The directory with the package's own package.json. */
  readonly root: string
  /** An environment with both programs and Node on its PATH, and nothing that an npm script has set. */
  readonly env: NodeJS.ProcessEnv
  /** Deletes the installation. */
  remove(): void
}

/** Installs `tarball` globally under a temporary prefix, without install scripts. The default is the built checkout. */
export async function installPackage(tarball?: string): Promise<InstalledPackage> {
  const prefix = publicDirectory()
  try {
    const file = tarball ?? (await pack(CHECKOUT, prefix, '--ignore-scripts'))
    await npm(prefix, 'install', '--global', '--prefix', prefix, '--ignore-scripts', file)
  } catch (error) {
    rmSync(prefix, { recursive: true, force: true })
    throw error
  }
  return installation(prefix, join(prefix, 'bin'), join(prefix, 'lib', 'node_modules', 'dledger'))
}

/**
 * Copies the built checkout into the layout of a global installation, which costs far less than npm does.
 * test/suites/release/package.test.ts checks that npm installs every file that the copy can load. The program of `release`, a directory
 * of `releaseBuild`, and its libraries replace those of the checkout.
 */
export async function copyPackage(release?: string): Promise<InstalledPackage> {
  const prefix = publicDirectory()
  const [bin, root] = [join(prefix, 'bin'), join(prefix, 'lib', 'node_modules', 'dledger')]
  for (const directory of [bin, root]) mkdirSync(directory, { recursive: true })
  const manifest = JSON.parse(readFileSync(join(CHECKOUT, 'package.json'), 'utf8')) as {
    bin: Record<string, string>
  }
  await exec('cp', ['-R', '--parents', ...packageEntries(CHECKOUT).keys(), root], { cwd: CHECKOUT })
  if (release !== undefined) {
    const program = ['package.json', 'bin', 'dist', 'proto']
    const libraries = [...packageEntries(release).keys()].filter((path) => path.startsWith('node_modules/'))
    for (const name of [...program, 'node_modules']) rmSync(join(root, name), { recursive: true })
    await exec('cp', ['-R', '--parents', ...program, ...libraries, root], { cwd: release })
  }
  for (const [name, script] of Object.entries(manifest.bin)) {
    chmodSync(join(root, script), 0o755)
    symlinkSync(join('../lib/node_modules/dledger', script), join(bin, name))
  }
  await exec('chmod', ['-R', 'a+rX', prefix])
  return installation(prefix, bin, root)
}

/** Describes an installation in `directory`, and adds a copy of Node, whose own path may be private to this user. */
export function installation(directory: string, bin: string, root: string): InstalledPackage {
  copyNode(bin)
  return {
    bin,
    root,
    env: { ...shellEnvironment(), PATH: `${bin}${delimiter}${process.env['PATH'] ?? ''}` },
    remove: () => rmSync(directory, { recursive: true, force: true }),
  }
}

/** Runs `npm pack` in `source`, and returns the path of the tarball. */
export async function pack(source: string, parent: string, ...flags: readonly string[]): Promise<string> {
  const destination = join(parent, 'packed')
  mkdirSync(destination)
  await npm(source, 'pack', '--pack-destination', destination, ...flags)
  return join(destination, readdirSync(destination).join())
}

/** Runs npm as from a shell. Rejects with its output if it fails. */
export async function npm(cwd: string, ...args: readonly string[]): Promise<void> {
  const flags = ['--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error']
  await exec('npm', [...args, ...flags], { cwd, env: shellEnvironment(), timeout: NPM_MS_MAX })
}

/** Creates a temporary directory that every user can read. */
export function publicDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-package-'))
  chmodSync(directory, 0o755)
  return directory
}

/** A build from conda-forge also needs the shared libraries that it finds in `../lib`. */
function copyNode(bin: string): void {
  copyFileSync(process.execPath, join(bin, 'node'))
  const lib = join(bin, '..', 'lib')
  const { sharedObjects } = process.report.getReport() as { sharedObjects: string[] }
  for (const path of sharedObjects.filter((one) => one.startsWith(`${dirname(process.execPath)}/../lib/`))) {
    mkdirSync(lib, { recursive: true })
    copyFileSync(path, join(lib, basename(path)))
  }
}

/** This environment without the variables that tie a process to the npm script that runs the tests. */
function shellEnvironment(): NodeJS.ProcessEnv {
  const fromScript = /^(?:npm_(?!config_)|npm_config_(?:local_prefix|call|yes)$|INIT_CWD$|NODE_ENV$)/
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !fromScript.test(name)))
}
