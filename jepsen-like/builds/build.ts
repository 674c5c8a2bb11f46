/**
 * Builds other versions of the broker, with deliberate bugs or from an older commit, each in a directory laid out like
 * the project's. Members run them with `--build` and `--upgrade-from`.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { installPackages } from '../../harness/packages.ts'
import { projectFolder } from '../../harness/processes.ts'
import { LAST_RELEASE } from '../../harness/releases.ts'
import { partsOf } from '../nemesis/schedule.ts'
import type { RunOptions } from '../options.ts'
import { isStore, isStream } from '../workloads/all.ts'
import { compileAt, copySources, mutated, type SourceEdit } from './sources.ts'

/** The fault that needs an older build. */
const UPGRADE = 'rolling-upgrade'
const FOLDERS = ['bin', 'proto']
const NPM_FILES = ['package.json', 'package-lock.json']
const CACHE = '.builds/releases'
const BUNDLER = 'scripts/bundle.mjs'
/** Only the commits that compile `src` before they bundle it have this file. Their programs also run without bundles. */
const COMPILER_CONFIG = 'tsconfig.build.json'

/**
 * The directory of the build of a commit, branch or tag, which is built on first use. Concurrent callers are safe,
 * because a build gets its final name only when it is complete. Throws if the git history lacks the commit.
 */
export function releaseBuild(commit: string): string {
  return cachedBuild(commit, '', buildCommit)
}

/**
 * Like `releaseBuild`, with what else a program can use of a release from 1.0.0 on: the bundles, the CommonJS entries
 * and their declarations, the manual and the examples. The console's pages are left out.
 */
export function releasePackage(commit: string): string {
  return cachedBuild(commit, '-package', (root, folder, hash) => {
    buildCommit(root, folder, hash, ['README.md', 'docs', 'examples'])
    if (existsSync(join(folder, COMPILER_CONFIG))) bundle(folder, folder)
  })
}

function cachedBuild(commit: string, suffix: string, build: typeof buildCommit): string {
  const root = projectFolder()
  const hash = /^[0-9a-f]{40}$/.test(commit)
    ? commit
    : git(root, 'rev-parse', '--verify', `${commit}^{commit}`)
  const folder = join(root, CACHE, `${hash}${suffix}`)
  if (existsSync(folder)) return folder
  mkdirSync(join(root, CACHE), { recursive: true })
  const next = mkdtempSync(`${folder}-next-`)
  try {
    build(root, next, hash)
    renameSync(next, folder)
  } catch (error) {
    if (!existsSync(folder)) throw error
  } finally {
    rmSync(next, { recursive: true, force: true })
  }
  return folder
}

/** Builds the sources at `root` with all these bugs applied. Throws with the bundler's output on failure. */
export function buildBroken(root: string, folder: string, bugs: readonly SourceEdit[]): void {
  mkdirSync(folder, { recursive: true })
  copySources(root, folder)
  for (const name of FOLDERS) cpSync(join(root, name), join(folder, name), { recursive: true })
  for (const bug of bugs) {
    const file = join(folder, 'src', bug.file)
    writeFileSync(file, mutated(readFileSync(file, 'utf8'), bug))
  }
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  bundle(root, folder)
}

/** Defaults `upgradeFrom` to the last release if the faults include a rolling upgrade and git has that commit. */
export function withOlder(options: RunOptions, root: string): RunOptions {
  const { faults, upgradeFrom, nodes, workloads } = options
  if (upgradeFrom !== '' || nodes !== '' || !faults.flatMap(partsOf).includes(UPGRADE)) return options
  if (workloads.some(isStream) || workloads.some(isStore)) return options
  const { status } = spawnSync('git', ['-C', root, 'cat-file', '-e', LAST_RELEASE.commit])
  return status === 0 ? { ...options, upgradeFrom: LAST_RELEASE.commit } : options
}

/** Builds a commit, branch or tag of the repository with its own packages. */
function buildCommit(root: string, folder: string, commit: string, extras: readonly string[] = []): void {
  const names = ['src', 'scripts', 'tsconfig*.json', ...NPM_FILES, ...FOLDERS, ...extras]
  const archive = join(folder, 'sources.tar')
  git(root, 'archive', '-o', archive, commit, ...names)
  execFileSync('tar', ['-xf', archive, '-C', folder])
  rmSync(archive)
  installPackages(folder)
  if (existsSync(join(folder, COMPILER_CONFIG))) compile(root, folder)
  else bundle(folder, folder)
}

function compile(root: string, folder: string): void {
  const said = compileAt(root, folder, ['-p', COMPILER_CONFIG, '--noCheck', '--sourceMap', 'false'])
  if (said !== '') throw new Error(`the build in ${folder} does not compile: ${said}`)
}

/** Bundles the sources in `folder` with the bundler of the project at `root`. */
function bundle(root: string, folder: string): void {
  execFileSync(process.execPath, [join(root, BUNDLER), join(folder, 'dist')])
}

function git(root: string, ...args: readonly string[]): string {
  return execFileSync('git', ['-C', root, ...args], { encoding: 'utf8', stdio: 'pipe' }).trim()
}
