/** The options, the working directory and the Java programs of `classic-failover`. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { apacheJars, compileJava } from '../../harness/java.ts'
import { projectFolder } from '../../harness/processes.ts'

/** For `parseArgs`. */
export const COMMON_OPTIONS = {
  jars: { type: 'string', default: '' },
  folder: { type: 'string' },
} as const

/** Compiles `programs` and calls `run`. The directory is deleted afterward, unless `run` failed or `--folder` was given. */
export async function withJava(
  values: { readonly jars: string; readonly folder?: string | undefined },
  programs: readonly string[],
  run: (classPath: string, folder: string) => Promise<void>,
): Promise<void> {
  const jars = await apacheJars(values.jars)
  const folder = mkdtempSync(resolve(values.folder ?? tmpdir(), 'dledger-bench-'))
  const sources = programs.map((name) => join(projectFolder(), 'bench', 'classic', 'java', `${name}.java`))
  await run(await compileJava(jars, sources, folder), folder)
  if (values.folder === undefined) rmSync(folder, { recursive: true, force: true })
  else console.log(`data and logs: ${folder}`)
}

/** The names in the comma-separated value of `--option`. Throws if one is not in `known`. */
export function chosen<Name extends string>(option: string, text: string, known: readonly Name[]): Name[] {
  return [...new Set(text.split(','))].map((word) => {
    const name = known.find((one) => one === word)
    if (name === undefined) throw new Error(`--${option} takes ${known.join(', ')}, not ${word}`)
    return name
  })
}
