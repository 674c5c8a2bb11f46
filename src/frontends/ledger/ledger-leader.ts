/** The leader side of ledger calls: looks up the ledger, proposes a command, and converts the machine's reply. */
import { unreachable } from '../../base/assert.ts'
import type { LogIndex, Millis } from '../../base/brand.ts'
import { BrokerError, notLeader } from '../../base/errors.ts'
import {
  bypassesQuota,
  encodeAppend,
  encodeLedgerCommand,
  hasToken,
  isLedgerReply,
  type LedgerCommand,
  type LedgerReply,
  type LedgersView,
  recreationProblem,
  type SaveSnapshot,
} from '../../broker/api/ledger.ts'
import { type Admission, partlyDone, type ReplicatedLog } from '../../broker/api/lifecycle.ts'
import type { DroppedRepeats } from '../../broker/api/messages.ts'
import type { EncodedCommand } from '../../broker/api/state.ts'
import type { Applied } from '../../dledger/replication/proposals.ts'
import type { LedgerAnswer, LedgerRequest } from './leader-calls.ts'

export interface LedgerLeaderOptions {
  readonly view: LedgersView
  readonly log: ReplicatedLog
  /** This member's current term. */
  readonly term: () => number
  readonly admission: Admission
  /** Throws BUSY until the writers from before a fork of the log are deposed. */
  readonly requireCurrentWriters: () => void
  readonly repeats: Pick<DroppedRepeats, 'counts'>
}

const NO_STAMP = 0 as Millis

export class LedgerLeader {
  readonly #options: LedgerLeaderOptions

  constructor(options: LedgerLeaderOptions) {
    this.#options = options
  }

  /**
   * Appends reach the log in call order. Throws `BrokerError`: BUSY, DISK_FULL, the machine's refusals, and NOT_LEADER
   * (outcome none or unknown), which includes the case that a nonzero `term` is not the current term.
   */
  async run(request: LedgerRequest, term: number): Promise<LedgerAnswer> {
    const { log } = this.#options
    if (!log.leading || (term !== 0 && term !== this.#options.term())) throw notLeader()
    if (concernsWriter(request)) this.#options.requireCurrentWriters()
    switch (request.type) {
      case 'append': {
        const { view, admission } = this.#options
        admission.requireCapacity('ledgerAppend')
        const { body } = request
        const ledger = view.ledger(request.ledger) ?? (await this.#missing(request.ledger))
        // The command names the ledger by its id, so `apply` refuses it if a deletion comes first in the log.
        const recreated = recreationProblem(ledger, request.createdAtMs ?? 0)
        if (recreated !== undefined) {
          await log.requests.readIndex()
          throw new BrokerError('LEDGER_NOT_FOUND', recreated)
        }
        const { id } = ledger
        const append = (): Promise<LedgerAnswer> => this.#propose(encodeAppend(id, body))
        const [head] = body.chunks
        // A repeat stores nothing, so it bypasses the limit. A client that lost the answer gets it again.
        const stored =
          head !== undefined && view.isRepeat(id, head)
            ? append()
            : admission.admitEntries('ledgerAppend', ledger, body.size, append)
        return admission.pace('ledgerAppend', stored)
      }
      case 'command':
        if (request.command.type === 'saveSnapshot') return this.#saveChunk(request.command)
        return this.#command(request.command)
      case 'confirm':
        return answer(await log.requests.readIndex())
      default:
        return unreachable(request)
    }
  }

  /**
   * Throws LEDGER_NOT_FOUND after confirming leadership, so that a deposed leader never reports a ledger as missing. A
   * ledger created in the meantime is ignored, because this append would land after appends that were requested later.
   */
  async #missing(name: string): Promise<never> {
    await this.#options.log.requests.readIndex()
    return ledgerMissing(name)
  }

  #saveChunk(chunk: SaveSnapshot): Promise<LedgerAnswer> {
    const { view, admission } = this.#options
    admission.requireCapacity('ledgerAppend')
    const ledger = view.ledgerById(chunk.ledgerId)
    const save = (): Promise<LedgerAnswer> => this.#propose(encodeLedgerCommand(chunk))
    const saved =
      ledger === undefined
        ? save()
        : bypassesQuota(view, ledger, chunk)
          ? admission.admitBeyondShare('ledgerAppend', ledger, chunk.data.byteLength, save)
          : admission.admitEntries('ledgerAppend', ledger, chunk.data.byteLength, save)
    return admission.pace('ledgerAppend', saved)
  }

  /** A large ledger is deleted in steps, which bounds the work of applying one log entry. */
  async #command(command: LedgerCommand): Promise<LedgerAnswer> {
    let applied = await this.#replyTo(encodeLedgerCommand(command))
    while (command.type === 'deleteLedger' && applied.reply.type === 'trimmed') {
      applied = await this.#replyTo(encodeLedgerCommand(command)).catch((error: unknown) => {
        throw partlyDone(error)
      })
    }
    return answerOf(applied.index, applied.reply)
  }

  async #propose(command: EncodedCommand): Promise<LedgerAnswer> {
    const { index, reply } = await this.#replyTo(command)
    if (reply.type === 'appended' && reply.repeated) this.#options.repeats.counts.ledger += reply.count
    return answerOf(index, reply)
  }

  async #replyTo(command: EncodedCommand): Promise<Applied<LedgerReply>> {
    const { index, reply } = await this.#options.log.propose(command)
    if (reply.type === 'refused') throw new BrokerError(reply.code, reply.message)
    if (reply.type !== 'part' || !isLedgerReply(reply.reply)) {
      throw new BrokerError('BAD_REQUEST', `the log answered ${reply.type} to a ledger`)
    }
    return { index, reply: reply.reply }
  }
}

/** Throws LEDGER_NOT_FOUND with a hint on how to create the ledger. */
export function ledgerMissing(name: string): never {
  const hint = `to create it: dledger-cli ledger create ${name}`
  throw new BrokerError('LEDGER_NOT_FOUND', `ledger "${name}" does not exist; ${hint}`)
}

function concernsWriter(request: LedgerRequest): boolean {
  if (request.type !== 'command') return request.type === 'append' && hasToken(request.body.chunks[0])
  const { command } = request
  return command.type === 'campaign' || ('token' in command && (command.token ?? 0) !== 0)
}

function answerOf(index: LogIndex, reply: LedgerReply): LedgerAnswer {
  switch (reply.type) {
    case 'refused':
      throw new BrokerError(reply.code, reply.message)
    case 'appended': {
      const { firstIndex, count, stampMs, repeated } = reply
      return { index, value: firstIndex, count, stampMs, repeated }
    }
    case 'updated': {
      const { firstIndex, deletedEntries, deletedBytes } = reply
      return { ...answer(index), value: firstIndex, count: deletedEntries, deletedBytes }
    }
    case 'held':
      return { ...answer(index), value: reply.chunksId }
    case 'trimmed':
      return { ...answer(index), value: reply.firstIndex }
    case 'created':
    case 'done':
      return answer(index)
    default:
      return unreachable(reply)
  }
}

function answer(index: LogIndex): LedgerAnswer {
  return { index, value: 0, count: 0, stampMs: NO_STAMP, repeated: false }
}
