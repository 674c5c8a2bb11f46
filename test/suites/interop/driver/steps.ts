/** The steps that all drivers share. */
import { mkdirSync, mkdtempSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { build, missingTools, type Program } from './languages.ts'
import { BUILD, type Results } from './results.ts'

/** Builds the agents, and returns the commands that start them. A missing tool fails the build. */
export function buildAll<P extends Program & { readonly library: string }>(
  wanted: readonly P[],
  results: Results,
): Map<P, readonly string[]> {
  const programs = new Map<P, readonly string[]>()
  for (const language of wanted) {
    const started = performance.now()
    const add = (outcome: 'passed' | 'failed', text: string): void => {
      const seconds = (performance.now() - started) / 1_000
      results.add({ language: language.name, name: BUILD, outcome, text, seconds })
    }
    const missing = missingTools(language)
    if (missing.length > 0) {
      add('failed', `${missing.join(', ')} is not on this machine`)
      continue
    }
    try {
      programs.set(language, build(language))
      add('passed', language.library)
    } catch (error) {
      add('failed', (error as Error).message.slice(-2_000))
    }
  }
  return programs
}

/** Creates a directory for the logs of members and clients, where `.ci/run` keeps it after a failure. */
export function createLogFolder(prefix: string): string {
  const parent = resolve(process.env['KEPT_LOGS'] ?? '.', 'interop-runs')
  mkdirSync(parent, { recursive: true })
  const folder = mkdtempSync(join(parent, `${prefix}-`))
  console.log(`logs: ${folder}`)
  return folder
}

/** Does the work for each of the list, `most` at once. */
export async function inTurn<T>(
  list: readonly T[],
  most: number,
  work: (one: T) => Promise<void>,
): Promise<void> {
  const queue = [...list]
  const next = async (): Promise<void> => {
    for (let one = queue.shift(); one !== undefined; one = queue.shift()) await work(one)
  }
  await Promise.all(Array.from({ length: most }, next))
}
