/** Which lines of `src` a run may mutate. */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'

/** The numbers of the lines in scope, or `null` for the whole file, by path. */
export type Scope = ReadonlyMap<string, ReadonlySet<number> | null>

/** The lines below `paths` that differ from commit `since` in the working tree. A file that only moved has none. */
export function scopeOf(root: string, paths: readonly string[], since: string | undefined): Scope {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 30, stdio: 'pipe' })
  const listed = (flags: readonly string[], below: readonly string[]): string[] =>
    git('ls-files', '--others', '--exclude-standard', ...flags, '--', ...below)
      .split('\n')
      .filter((file) => /^src\/.*\.ts$/.test(file) && !file.includes('/generated/'))
      .filter((file) => existsSync(join(root, file)))
  const empty = paths.find((path) => listed(['--cached'], [path]).length === 0)
  if (empty !== undefined) throw new Error(`${empty} holds no TypeScript source of src`)
  const files = listed(['--cached'], paths)
  if (since === undefined) return new Map(files.map((file) => [file, null]))

  // The diff covers all of `src`, because Git finds a rename only if it sees both paths.
  const flags = ['-M', '-l0', '-U0', '--no-color', '--no-ext-diff', '--no-prefix']
  const changed = new Map<string, ReadonlySet<number> | null>(
    addedLines(git('diff', ...flags, since, '--', 'src')),
  )
  for (const file of listed([], paths)) changed.set(file, null)
  return new Map([...changed].filter(([file]) => files.includes(file)))
}

function addedLines(diff: string): Map<string, Set<number>> {
  const added = new Map<string, Set<number>>()
  let lines = new Set<number>()
  for (const [, file, first, count = '1'] of diff.matchAll(/^\+\+\+ (.*)|^@@ \S+ \+(\d+)(?:,(\d+))? @@/gm)) {
    if (file !== undefined) {
      lines = new Set()
      added.set(file, lines)
    } else for (let at = 0; at < Number(count); at++) lines.add(Number(first) + at)
  }
  return added
}
