/** The steps that the gRPC run and the classic run share. */
import { build, missingTools, type Program } from './languages.ts'
import type { Results } from './results.ts'

/** Builds each agent whose tools are installed, and returns the commands that start them. */
export function buildAll<P extends Program & { readonly library: string }>(
  wanted: readonly P[],
  results: Results,
): Map<P, readonly string[]> {
  const programs = new Map<P, readonly string[]>()
  for (const language of wanted) {
    const started = performance.now()
    const add = (outcome: 'passed' | 'failed' | 'no toolchain', text: string): void => {
      const seconds = (performance.now() - started) / 1_000
      results.add({ language: language.name, name: 'build', outcome, text, seconds })
    }
    const missing = missingTools(language)
    if (missing.length > 0) {
      add('no toolchain', `${missing.join(', ')} is not on this machine`)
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
