/** The Node arguments of each member: a broker build, and a preloaded module that can shift its clock. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectFolder } from '../../bench/children.ts'

/** The broker's entry point in a build directory. */
export function programOf(folder: string): string {
  return join(folder, 'bin', 'dledger.cjs')
}

export class Programs {
  readonly #folder: string
  readonly #build: string
  readonly #older: string | undefined
  readonly #upgraded = new Set<number>()

  /**
   * `folder` holds the clock offset files. Members run `build`, or this project's build if it is empty. If `older` is
   * set, they run that build until they are upgraded.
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

  /** The directory of the build for the member's next start. */
  buildOf(id: number): string {
    return this.isNewer(id) ? this.#build : (this.#older ?? this.#build)
  }

  /** Whether the member's next start uses the newer build, or there is only one build. */
  isNewer(id: number): boolean {
    return this.#older === undefined || this.#upgraded.has(id)
  }

  /** Selects the newer build for the member's next start. */
  upgrade(id: number): void {
    this.#upgraded.add(id)
  }

  /** Sets the offset of the member's wall clock. */
  setClock(id: number, offMs: number): void {
    writeFileSync(this.#clockFile(id), String(offMs))
  }

  #clockFile(id: number): string {
    return join(this.#folder, `clock-${id}`)
  }
}
