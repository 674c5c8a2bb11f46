/**
 * Raises the group to the highest format level that all members support, and refuses commands that need a higher one
 * (docs/decisions/state-machine.md).
 */
import type { NodeId } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import { PHRASES } from '../base/health/event-phrases.ts'
import type { BrokerContext } from './context.ts'
import { LeaderJob } from './leader-job.ts'
import { encodeCommand, levelOf } from './machine/index.ts'
import { NEWEST_LEVEL } from './machine/levels.ts'
import type { ReplicatedLog } from './replicated-log.ts'

const CHECK_INTERVAL_MS = 1_000

/** The format levels that the other members support. */
export interface PeerLevels {
  /** The other current members, including learners. */
  peers(): readonly NodeId[]
  /** The highest level that a member supports; `undefined` while it is disconnected. */
  levelOf(peer: NodeId): number | undefined
}

export interface ActivationOptions extends Pick<BrokerContext, 'view' | 'clock' | 'logger'> {
  readonly log: Pick<ReplicatedLog, 'leading' | 'propose'>
  readonly levels: PeerLevels
}

export class Activation extends LeaderJob {
  readonly #options: ActivationOptions

  constructor(options: ActivationOptions) {
    super({
      ...options,
      name: 'activation',
      phrase: 'format level not raised',
      everyMs: CHECK_INTERVAL_MS,
      round: () => this.#check(),
    })
    this.#options = options
  }

  override start(): void {
    super.start()
    this.poke()
  }

  /** The error for a command that needs a higher format level; otherwise `null`. */
  refusalOf(command: { readonly chunks: readonly Uint8Array[] }): BrokerError | null {
    const needed = levelOf(command)
    const { level } = this.#options.view
    if (needed <= level) return null
    const message = `this needs format level ${needed}, and the group is at level ${level}: the level rises once every member is connected and runs a version that supports it (dledger-cli status)`
    return new BrokerError('NOT_IMPLEMENTED', message)
  }

  /** On the leader: a sentence that names the members whose version holds the level back; `null` if none does. */
  get lagging(): string | null {
    const { view, log, levels } = this.#options
    if (!log.leading || view.level >= NEWEST_LEVEL) return null
    const older = levels.peers().filter((peer) => (levels.levelOf(peer) ?? NEWEST_LEVEL) < NEWEST_LEVEL)
    if (older.length === 0) return null
    return `the group uses formats of level ${view.level} and could use ${NEWEST_LEVEL}: run the newer version of the program on member ${older.join(', ')} too`
  }

  async #check(): Promise<void> {
    const { view, log, levels, logger } = this.#options
    if (view.level >= NEWEST_LEVEL) return
    const known = levels.peers().map((peer) => levels.levelOf(peer) ?? 0)
    const level = Math.min(NEWEST_LEVEL, ...known)
    if (level <= view.level) return
    await log.propose(encodeCommand({ type: 'activate', level }))
    logger.info({ level }, PHRASES.formatLevelRaised)
  }
}
