/** Groups of this build and of an earlier one, started alike. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { setSecurity } from '../../harness/clients/security.ts'
import { Group, type GroupOptions } from '../../harness/group.ts'
import { loopbackPlaces } from '../../harness/member.ts'
import { installPackages } from '../../harness/packages.ts'
import { serverPorts } from '../../harness/ports.ts'
import { programOf, projectFolder } from '../../harness/processes.ts'
import type * as allocator from '../../src/config/allocator.ts'
import type { ClientSecurity } from '../../src/rpc/client-security.ts'
import type { BenchOptions } from './options.ts'

/** Starts three members of the build in `root`. With `isClassic`, the client ports also serve the Remoting protocol. */
export async function startBuild(
  root: string,
  options: GroupOptions,
  isClassic = false,
  security?: ClientSecurity,
): Promise<Group> {
  const prefix = ['env', ...(await allocatorSettings(root))]
  const ports = await serverPorts(3)
  const places = (await loopbackPlaces(3)).map((place, n) => ({
    ...place,
    prefix,
    endpoint: `127.0.0.1:${ports[n]}`,
  }))
  if (security !== undefined) for (const { endpoint } of places) setSecurity(endpoint, security)
  return Group.start({
    places,
    program: programOf(root),
    memberConfig: (id) => (isClassic ? { remoting: { listen: places[id - 1]?.endpoint } } : {}),
    ...options,
  })
}

/** The directory that `--baseline` names, after building `--commit` there. */
export function baselineOf({ baseline, commit }: Pick<BenchOptions, 'baseline' | 'commit'>): string {
  if (baseline === '') throw new Error('--baseline names the directory of the build to compare with')
  const root = resolve(baseline)
  if (commit !== '') build(commit, root)
  if (!existsSync(join(root, 'dist'))) throw new Error(`${root} has no build: add --commit REF`)
  return root
}

/** Each build runs with the settings that it is deployed with, because they affect CPU time and memory. */
async function allocatorSettings(root: string): Promise<string[]> {
  const file = ['config', 'cli/server']
    .map((folder) => join(root, 'src', folder, 'allocator.ts'))
    .find(existsSync)
  if (file === undefined) return []
  const { ALLOCATOR_ENVIRONMENT } = (await import(pathToFileURL(file).href)) as typeof allocator
  return Object.entries(ALLOCATOR_ENVIRONMENT).map(([name, value]) => `${name}=${process.env[name] ?? value}`)
}

/** Builds a commit with its own scripts and packages. */
function build(commit: string, folder: string): void {
  mkdirSync(folder, { recursive: true })
  if (readdirSync(folder).length > 0)
    throw new Error(`--commit needs an empty directory, and ${folder} is not`)
  const root = projectFolder()
  const run = (program: string, ...args: readonly string[]): void =>
    void execFileSync(program, args, { cwd: folder, stdio: 'inherit' })
  run('git', '-C', root, 'archive', '-o', join(folder, 'sources.tar'), commit)
  run('tar', '-xf', 'sources.tar')
  installPackages(folder)
  run(process.execPath, join('scripts', 'build.mjs'))
}
