/** What Node runs for each member: a build of the broker, and before it a clock that can be set wrong. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectFolder } from '../../bench/children.ts'

/** What Node runs to start a member of the build in this folder. */
export function programOf(folder: string): string {
  return join(folder, 'bin', 'dledger.cjs')
}

export class Programs {
  readonly #folder: string
  readonly #build: string
  readonly #older: string | undefined
  readonly #upgraded = new Set<number>()

  /**
   * `folder` holds the files by which clocks are set. Members run the build in `build`, this project's if that is
   * empty; with `older` they begin with that one until they are upgraded.
   */
  constructor(folder: string, build: string, older: string) {
    this.#folder = folder
    this.#build = build || projectFolder()
    this.#older = older || undefined
  }

  argsOf(id: number): readonly string[] {
    const clock = new URL('./clock-shift.js', import.meta.url)
    clock.searchParams.set('file', this.#clockFile(id))
    return ['--import', clock.href, programOf(this.buildOf(id))]
  }

  /** The folder of the build that the member starts with next. */
  buildOf(id: number): string {
    return this.isNewer(id) ? this.#build : (this.#older ?? this.#build)
  }

  /** Whether the next start of the member is with the newer build, or there is only one. */
  isNewer(id: number): boolean {
    return this.#older === undefined || this.#upgraded.has(id)
  }

  /** The next start of the member is with the newer build. */
  upgrade(id: number): void {
    this.#upgraded.add(id)
  }

  /** The member's wall clock is off by so much from now on. */
  setClock(id: number, offMs: number): void {
    writeFileSync(this.#clockFile(id), String(offMs))
  }

  #clockFile(id: number): string {
    return join(this.#folder, `clock-${id}`)
  }
}
