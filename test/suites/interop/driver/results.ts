/** What came of the cases, and how it is told. */
import { inspect } from 'node:util'
import type { Case } from './case.ts'
import { ACCESS_CASES, CASES, GROUP_CASES } from './cases.ts'
import { LACKS } from './features.ts'
import { LANGUAGES } from './languages.ts'

export type Outcome = 'passed' | 'failed' | 'lacking'

export interface Result {
  readonly language: string
  readonly name: string
  readonly outcome: Outcome
  /** Why it failed or is not there, or what was measured. */
  readonly text: string
  readonly seconds: number
}

/** The name of the result of a client's build, which is not a case. */
export const BUILD = 'build'

/** The clients and cases that the command line names. Each must take part in the run. */
export interface Named {
  readonly clients?: readonly string[]
  readonly cases?: readonly string[]
}

export class Results {
  readonly #all: Result[] = []

  add(result: Result): void {
    this.#all.push(result)
    const { language, name, outcome, text, seconds } = result
    console.log(
      `${language.padEnd(7)} ${name.padEnd(38)} ${outcome.padEnd(8)} ${seconds.toFixed(1).padStart(6)} s  ${text}`,
    )
  }

  /** Runs a case, which fails if it rejects. */
  async record(language: string, name: string, run: () => Promise<void>): Promise<void> {
    const started = performance.now()
    const text = await run().then(
      () => '',
      (error: unknown) => String(error).slice(0, 2_000),
    )
    const seconds = (performance.now() - started) / 1_000
    this.add({ language, name, outcome: text === '' ? 'passed' : 'failed', text, seconds })
  }

  /** Awaits the run, prints the table, and returns the exit code. A run without any case fails. */
  async conclude(run: Promise<void>, { clients = [], cases = [] }: Named): Promise<number> {
    const fail = (language: string, name: string, text: string): void =>
      this.add({ language, name, outcome: 'failed', text, seconds: 0 })
    await run.catch((error: unknown) => fail('driver', 'remaining cases', `not run: ${inspect(error)}`))
    const ran = this.#all.filter(
      ({ name, outcome }) => outcome === 'failed' || (outcome === 'passed' && name !== BUILD),
    )
    const reason = 'not run with these options'
    for (const client of clients) {
      if (!ran.some(({ language }) => language === client)) fail(client, 'all cases', reason)
    }
    for (const wanted of cases) {
      if (!ran.some(({ name }) => name.split(' ')[0] === wanted)) fail('driver', wanted, reason)
    }
    if (ran.length === 0 && this.#count('failed') === 0) fail('driver', 'all cases', reason)
    this.#print()
    return this.#count('failed') === 0 ? 0 : 1
  }

  #count(outcome: Outcome): number {
    return this.#all.filter((result) => result.outcome === outcome).length
  }

  /** A row for each case, a column for each language, the reasons below. */
  #print(): void {
    const languages = [...new Set(this.#all.map((result) => result.language))]
    const names = [...new Set(this.#all.map((result) => result.name))]
    const words = { passed: 'ok', failed: 'FAILED', lacking: 'lacks' }
    console.log(`\n${'case'.padEnd(44)}${languages.map((language) => language.padEnd(10)).join('')}`)
    for (const name of names) {
      const cells = languages.map((language) => {
        const found = this.#all.find((result) => result.language === language && result.name === name)
        return (found === undefined ? '-' : words[found.outcome]).padEnd(10)
      })
      console.log(`${name.padEnd(44)}${cells.join('')}`)
    }
    const reasons = new Set(
      this.#all
        .filter((result) => result.outcome === 'lacking')
        .map((result) => `${result.language}: ${result.text}`),
    )
    for (const reason of reasons) console.log(reason)
    for (const { language, name, text } of this.#all.filter((result) => result.outcome === 'failed')) {
      console.log(`FAIL ${language} ${name}: ${text}`)
    }
    console.log(`\n${this.#count('passed')} passed, ${this.#count('failed')} failed`)
  }
}

/** The tables of test/suites/interop/agents.md. */
export function tables(): string {
  const table = (cases: readonly Case[]): string[] => {
    return ['| Case | Checks |', '|---|---|', ...cases.map((one) => `| \`${one.name}\` | ${one.about} |`), '']
  }
  const lacks = LANGUAGES.map(({ name, library }) => {
    const list = Object.entries(LACKS[name]).map(([feature, why]) => `${feature}: ${why}`)
    return `| ${name} | ${library} | ${list.join('; ') || 'none'} |`
  })
  return [
    ...table(CASES.filter((one) => !ACCESS_CASES.includes(one) && !GROUP_CASES.includes(one))),
    ...table(ACCESS_CASES),
    ...table(GROUP_CASES),
    '| Language | Library | Missing features |',
    '|---|---|---|',
    ...lacks,
  ].join('\n')
}
