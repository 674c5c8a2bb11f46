/** Copies, edits and type-checks the project's sources in another directory, for broken builds and mutants. */
import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { assert } from '../../src/base/assert.ts'

/** A deliberate bug: one text of a source file and its replacement. */
export interface SourceEdit {
  /** The source file below `src/`. */
  readonly file: string
  /** A text that occurs in the file exactly once. */
  readonly from: string
  readonly to: string
}

/** The text of the source file with the edit applied. Throws unless the edit matches exactly once. */
export function mutated(text: string, { file, from, to }: SourceEdit): string {
  const places = text.split(from).length - 1
  assert(places === 1, 'the text of a mutant occurs in its file once', { file, from, places })
  return text.replace(from, () => to)
}

/** Whether a bug is in one of the comma-separated `files`, which start with `src/`. An empty string selects every bug. */
export function editsAnyOf(edits: readonly SourceEdit[], files: string): boolean {
  return files === '' || edits.some(({ file }) => files.split(',').includes(`src/${file}`))
}

/** Copies the sources and compiler configuration at `root` to the directory `place`. */
export function copySources(root: string, place: string): void {
  for (const name of ['src', 'tsconfig.json', 'package.json']) {
    cpSync(join(root, name), join(place, name), { recursive: true })
  }
}

/**
 * Type-checks `additions`, which are texts by their path, in a temporary copy of the sources at `root`. The compiler
 * reads only these files and their imports. Returns its errors, or '' on success.
 */
export function checkTypes(root: string, additions: ReadonlyMap<string, string>): string {
  if (additions.size === 0) return ''
  using place = mkdtempDisposableSync(join(tmpdir(), 'dledger-types-'))
  copySources(root, place.path)
  symlinkSync(join(root, 'node_modules'), join(place.path, 'node_modules'), 'junction')
  for (const [path, text] of additions) writeFileSync(join(place.path, path), text)
  const config = { extends: './tsconfig.json', include: [], files: [...additions.keys()] }
  writeFileSync(join(place.path, 'additions.json'), JSON.stringify(config))
  return compileAt(root, place.path, ['-p', 'additions.json'])
}

/** Runs the compiler of `root` in the directory `place`. Returns its errors, or '' on success. */
export function compileAt(root: string, place: string, flags: readonly string[]): string {
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  const args = [tsc, ...flags, '--pretty', 'false']
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: place, encoding: 'utf8' })
  return status === 0 ? '' : `${stdout}${stderr}`.trim() || `the compiler ended with ${status}`
}
