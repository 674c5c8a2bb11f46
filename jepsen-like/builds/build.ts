/**
 * Builds of the broker that are not this one, each in a folder of its own that looks like the project's: with
 * deliberate bugs, or of an older commit. Members are started from it (`--build`, `--upgrade-from`).
 */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RunOptions } from '../options.ts'
import { compileAt, copySources, mutated, type SourceEdit } from './sources.ts'

/** The released commits and their format levels. A group must upgrade from each of them one member at a time. */
export const FIRST_RELEASE = { commit: 'f31595fe631f58eff3e87683b654d98d1bf2e3bb', level: 4 } as const
export const LAST_RELEASE = { commit: 'c1e02927a05f6f20ea9d34df3c2a390be24ae22b', level: 8 } as const

/** The fault that needs an older build. */
const UPGRADE = 'rolling-upgrade'
const FOLDERS = ['bin', 'proto']

/** Builds the sources of `root` with all these bugs in them. Throws with what the compiler says. */
export function buildBroken(root: string, folder: string, bugs: readonly SourceEdit[]): void {
  mkdirSync(folder, { recursive: true })
  copySources(root, folder)
  for (const name of FOLDERS) cpSync(join(root, name), join(folder, name), { recursive: true })
  for (const bug of bugs) {
    const file = join(folder, 'src', bug.file)
    writeFileSync(file, mutated(readFileSync(file, 'utf8'), bug))
  }
  finish(root, folder)
}

/** The options with the last release to upgrade from, when a rolling upgrade is among the faults and no build is given. */
export function withOlder(options: RunOptions, root: string): RunOptions {
  const { faults, upgradeFrom, nodes } = options
  if (upgradeFrom !== '' || nodes !== '' || !faults.includes(UPGRADE)) return options
  return { ...options, upgradeFrom: lastTag(root) }
}

/** The last tag before this commit, empty when there is none: only what was released must go on with newer members. */
function lastTag(root: string): string {
  try {
    const args = ['-C', root, 'describe', '--tags', '--abbrev=0', 'HEAD^']
    return execFileSync('git', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim()
  } catch {
    // No repository, or no tag.
    return ''
  }
}

/**
 * Builds what a commit, branch or tag of the project's repository holds, with the packages of today. A package that only
 * a released version needs (`selfsigned`) therefore stays among the development dependencies.
 */
export function buildCommit(root: string, folder: string, commit: string): void {
  mkdirSync(folder, { recursive: true })
  const names = ['src', 'tsconfig.json', 'tsconfig.build.json', 'package.json', ...FOLDERS]
  const archive = join(folder, 'sources.tar')
  execFileSync('git', ['-C', root, 'archive', '-o', archive, commit, ...names])
  execFileSync('tar', ['-xf', archive, '-C', folder])
  finish(root, folder)
}

function finish(root: string, folder: string): void {
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  const said = compileAt(root, folder, ['--outDir', join(folder, 'dist')])
  if (said !== '') throw new Error(`the build in ${folder} does not compile: ${said}`)
}
