/**
 * Propagates the Raft core's state. The log store learns the commit index and the end of a doubt, and the member learns
 * when a configuration is appended or committed.
 */
import type { LogIndex, NodeId, Term } from '../../base/brand.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import type { Logger } from '../../base/ports.ts'
import { describeConfiguration, type Raft } from '../../raft/index.ts'
import type { Ready } from '../../raft/types.ts'
import type { LoggedMembers } from '../membership/known-members.ts'
import type { LogStore } from '../log/log-store.ts'

export interface CommitObserverOptions {
  readonly raft: Raft
  readonly log: LogStore
  readonly logger: Logger
  readonly events: { membersChanged?(members: LoggedMembers): void }
}

export class CommitObserver {
  readonly #options: CommitObserverOptions
  readonly #failed: (error: unknown) => void
  /** The recorded doubt that the core has been given. */
  #doubtTerm: Term | null
  /** Called on a leader whose peer has lost entries that it acknowledged in this term. */
  onLoss: (peer: NodeId) => void = () => undefined
  /** The newest configuration in the log is not committed. */
  #isChanging: boolean

  /** `failed` is called if the end of a doubt cannot be persisted. */
  constructor(options: CommitObserverOptions, failed: (error: unknown) => void) {
    this.#options = options
    this.#failed = failed
    this.#doubtTerm = options.log.integrity.doubtTerm
    options.log.integrity.knowCommitted(() => options.raft.head().commitIndex)
    const { commitIndex, configuration } = options.raft.head()
    this.#isChanging = configuration.index > commitIndex
  }

  /** Call this after a doubt term is persisted. The next Raft step receives that term. */
  doubtRaised(): void {
    this.#doubtTerm = this.#options.log.integrity.doubtTerm
  }

  /** Runs after each step. Clears the log's doubt once the core's has ended (raft/doubt.ts). */
  stepped({ configuration, commitIndex, losses }: Ready): void {
    for (const { peer, after } of losses) {
      this.#options.logger.warn({ peer, after }, 'peer lost entries that it had acknowledged as durable')
      this.onLoss(peer)
    }
    if (configuration !== null || this.#isChanging) this.#membersChanged(configuration !== null, commitIndex)
    const settledTerm = this.#doubtTerm
    if (settledTerm === null || this.#options.raft.isInDoubt) return
    this.#doubtTerm = null
    this.#options.logger.info({}, 'doubt about the log ended')
    this.#options.log.integrity.endDoubt(settledTerm).catch(this.#failed)
  }

  #membersChanged(isNew: boolean, commitIndex: LogIndex): void {
    const { raft, events, logger } = this.#options
    const members = membersIn(raft, commitIndex)
    const wasChanging = this.#isChanging
    this.#isChanging = members.latest.index > commitIndex
    if (!isNew && this.#isChanging === wasChanging) return
    const { index, configuration } = members.latest
    const text = describeConfiguration(configuration)
    logger.info({ index, members: text, committed: !this.#isChanging }, PHRASES.membershipChanged)
    events.membersChanged?.(members)
  }
}

/** The latest configuration in the core's log, and the one at its commit index. */
export function membersIn(raft: Raft, commitIndex = raft.head().commitIndex): LoggedMembers {
  const latest = raft.head().configuration
  const isCommitted = latest.index <= commitIndex
  return { latest, committed: isCommitted ? latest.configuration : raft.configurationAt(commitIndex) }
}
