/** Takes, prunes and verifies the backups of a soak with the CLI. */
import type { Run } from './run.ts'
import type { Site } from './site.ts'

interface Result {
  readonly groups: readonly { readonly fullReason?: string; readonly pruned?: { readonly backups: number } }[]
}

export class Backups {
  readonly counts = { full: 0, incremental: 0, pruned: 0 }
  readonly #run: Run
  readonly #site: Site
  readonly #keepMs: number

  constructor(run: Run, site: Site, keepMs: number) {
    this.#run = run
    this.#site = site
    this.#keepMs = keepMs
  }

  async take(): Promise<void> {
    const json = await this.#site.cli(
      `snapshot backup --json --keep ${this.#keepMs}ms`,
      this.#site.path('backups'),
    )
    this.#run.note(`backup ${json.trim()}`)
    for (const { fullReason, pruned } of (JSON.parse(json) as Result).groups) {
      this.counts[fullReason === undefined ? 'incremental' : 'full']++
      this.counts.pruned += pruned?.backups ?? 0
    }
  }

  verify(): Promise<string> {
    return this.#site.cli('snapshot verify --scratch', this.#run.folder, this.#site.path('backups'))
  }
}
