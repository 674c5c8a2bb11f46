/** The builds that are compared, and what a program can load from one. */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type * as client from 'dledger'
import type * as testing from 'dledger/testing'
import { projectFolder } from '../../../harness/processes.ts'
import { LAST_RELEASE, RELEASES } from '../../../harness/releases.ts'
import { releasePackage } from '../../../jepsen-like/builds/build.ts'
import { isAtLeast } from './version.ts'

/** The promise of docs/stability.md starts with this release. */
const FIRST_STABLE = '1.0.0'

/** A directory with the layout of the installed package. */
export interface Build {
  readonly version: string
  readonly directory: string
}

interface Exports {
  readonly dledger: typeof client
  readonly 'dledger/testing': typeof testing
}

/** `OLDER_RELEASE` is a version or `all`. Default: the last release. */
export function olderVersions(): string[] {
  const chosen = process.env['OLDER_RELEASE'] ?? LAST_RELEASE.version
  if (chosen !== 'all') return [chosen]
  return RELEASES.map(({ version }) => version).filter((version) => isAtLeast(version, FIRST_STABLE))
}

/** `NEWER_RELEASE` is a version. Default: this build. */
export function newerBuild(): Build {
  const chosen = process.env['NEWER_RELEASE']
  if (chosen !== undefined) return releasedBuild(chosen)
  const directory = projectFolder()
  return { directory, version: JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')).version }
}

/** Builds the release from Git on first use. */
export function releasedBuild(version: string): Build {
  const release = RELEASES.find((one) => one.version === version)
  if (release === undefined) throw new Error(`releases.json has no version ${version}`)
  return { version, directory: releasePackage(release.commit) }
}

/** Loads an export through the build's package.json, so no internal path is assumed. */
export function load<Name extends keyof Exports>({ directory }: Build, name: Name): Exports[Name] {
  return createRequire(join(directory, 'package.json'))(name)
}
