/** The leader's job that records the forks of the log, and the time at which the other site can no longer serve another branch. */
import type { Reply } from '../machine/commands.ts'
import type { DLedgerServer } from '../../dledger/server.ts'
import { expectReply } from '../catalog/name-resolver.ts'
import type { BrokerContext } from '../context.ts'
import { LeaderJob } from '../leader-job.ts'
import { STALE_OFFSETS_MS } from '../machine/classic/subscriptions.ts'
import type { Fork } from '../machine/consume/claims/fork-table.ts'
import { encodeCommand } from '../machine/index.ts'
import type { LocalFork } from './forks.ts'

export interface ForkKeeperOptions extends Pick<BrokerContext, 'view' | 'clock' | 'logger'> {
  readonly log: Pick<DLedgerServer<Reply>, 'leading' | 'propose' | 'status'>
  /** Retention has deleted the log up to here. */
  readonly baseIndex: () => number
  readonly timeWithLeader: () => number
  readonly readLocal: () => Promise<readonly LocalFork[]>
}

const ROUND_EVERY_MS = 1_000
const FORKS_MAX = 256

export class ForkKeeper extends LeaderJob {
  readonly #options: ForkKeeperOptions
  #local: readonly LocalFork[] | undefined

  constructor(options: ForkKeeperOptions) {
    super({
      ...options,
      name: 'forks',
      phrase: 'the forks of the log could not be recorded',
      everyMs: ROUND_EVERY_MS,
      isDue: () => this.#isDue(),
      round: () => this.#round(),
    })
    this.#options = options
  }

  /** False once the log is known to have no fork. */
  get mayHaveForks(): boolean {
    return this.#local?.length !== 0 || this.#options.view.forks.length > 0
  }

  /** Oldest first. A fork is left out once retention has passed it and its other site has long been back. */
  async forks(): Promise<readonly Fork[]> {
    const { view, baseIndex, timeWithLeader } = this.#options
    const local = (this.#local ??= await this.#options.readLocal())
    return [...view.forks, ...this.#unrecorded(local)].filter(
      ({ index, timeWithLeader: forkedAt, otherSiteUntil = Infinity }) =>
        Math.max(forkedAt, otherSiteUntil) + STALE_OFFSETS_MS >= timeWithLeader() || index > baseIndex(),
    )
  }

  #unrecorded(local: readonly LocalFork[]): Fork[] {
    const { view, timeWithLeader } = this.#options
    const recordedIndex = view.forks.at(-1)?.index ?? 0
    return local
      .filter(({ index }) => index > recordedIndex)
      .map(({ isFailover, ...fork }) => {
        // An older fork precedes the activation of the level, which the other site took part in.
        const isRecent = fork.timeWithLeader + STALE_OFFSETS_MS >= timeWithLeader()
        return { ...fork, otherSiteUntil: isFailover && isRecent ? undefined : 0 }
      })
  }

  #isDue(): boolean {
    const { view } = this.#options
    if (this.#local === undefined || this.#unrecorded(this.#local).length > 0) return true
    return view.forks.some(({ otherSiteUntil }) => otherSiteUntil === undefined)
  }

  async #round(): Promise<void> {
    const { view, log, timeWithLeader } = this.#options
    const added = this.#unrecorded((this.#local ??= await this.#options.readLocal()))
    // A member of another branch acknowledges nothing until it has been returned.
    const hasReturned =
      view.forks.some(({ otherSiteUntil }) => otherSiteUntil === undefined) &&
      log.status.peers.every(({ matchIndex }) => matchIndex > 0)
    if (!log.leading || (added.length === 0 && !hasReturned)) return
    const until = hasReturned ? timeWithLeader() : undefined
    const recorded = view.forks.map((fork) => ({ ...fork, otherSiteUntil: fork.otherSiteUntil ?? until }))
    const forks = [...recorded, ...added].slice(-FORKS_MAX)
    expectReply((await log.propose(encodeCommand({ type: 'setForks', forks }))).reply, 'done')
  }
}
