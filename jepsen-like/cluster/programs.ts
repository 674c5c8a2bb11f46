/** What the members run: a broker build, and a preloaded module that can shift the clock. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { programOf, projectFolder } from '../../harness/processes.ts'

export class Programs {
  /** The executable that members run until they are upgraded. */
  readonly initial: string
  readonly newer: string
  readonly #folder: string

  /**
   * `folder` holds the clock offset files. Members run `build`, or this project's build if it is empty. If `older` is
   * set, they begin with that build.
   */
  constructor(folder: string, build: string, older: string) {
    this.#folder = folder
    this.newer = programOf(build || projectFolder())
    this.initial = older === '' ? this.newer : programOf(older)
  }

  nodeOptionsOf(id: number): readonly string[] {
    const clock = new URL('./clock-shift.mjs', import.meta.url)
    clock.searchParams.set('file', this.#clockFile(id))
    return ['--import', clock.href]
  }

  /** Sets the offset of the member's wall clock. */
  setClock(id: number, offMs: number): void {
    writeFileSync(this.#clockFile(id), String(offMs))
  }

  #clockFile(id: number): string {
    return join(this.#folder, `clock-${id}`)
  }
}
