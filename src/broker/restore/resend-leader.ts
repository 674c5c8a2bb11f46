/** The leader's part of `data export` and `produce --resend`. Every operation is idempotent. The types follow storage.proto. */
import { createHash } from 'node:crypto'
import { logIndex, logPosition, millis } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { unless } from '../../base/tasks/unless.ts'
import { RECORD_HEADER_BYTES } from '../../dledger/log/files/record-codec.ts'
import type { Broker } from '../broker.ts'
import type { BrokerOptions } from '../broker-options.ts'
import { expectReply, requireTopic } from '../catalog/name-resolver.ts'
import { COMMAND_HEADER_BYTES, type EncodedCommand } from '../machine/codec/command-header.ts'
import type { Reply, Timer } from '../machine/commands.ts'
import {
  encodeCommand,
  encodeSend,
  encodeSendToQueue,
  MESSAGE_TYPE_LITE,
  readTimer,
  timerRowKey,
} from '../machine/index.ts'
import { encodeAppend, encodeAppendBody } from '../machine/ledger/append-codec.ts'
import type { LedgerView } from '../machine/ledger/view.ts'
import { STAMP_MS_MAX } from '../machine/primitives.ts'
import { CHECK_END, type Origin } from '../machine/resend/origin-set.ts'
import { resentKey } from '../machine/resend/resend-commands.ts'
import type { TopicView } from '../machine/view.ts'
import { readBarrier } from '../replicated-log.ts'
import { checkOf, originText, sendOf, targetOf } from './origin.ts'
import { headerOf, restoredMessage } from './restored-message.ts'
import { awaitRoom, proposeRestored } from './restored-send.ts'

export interface History {
  readonly level: number
  readonly firstIndex: number
  readonly lastIndex: number
  readonly check?: number | undefined
  readonly forks: readonly { readonly index: number; readonly timeMs: number }[]
  readonly forwards: readonly { readonly from: string; readonly to: string; readonly startedAtMs: number }[]
}

export interface OriginQuery {
  readonly name: string
  readonly origins: readonly Origin[]
}

export interface ResendItem extends Origin {
  readonly bytes: Uint8Array
  readonly queueId: number
  readonly transaction: number
}

export interface ResendBatch {
  readonly name: string
  readonly isLedger: boolean
  readonly items: readonly ResendItem[]
}

/** The header of a record covers its position, its body and all earlier records. */
export function historyCheckOf(record: Uint8Array): number {
  return checkOf(record.subarray(0, RECORD_HEADER_BYTES))
}

export class ResendLeader {
  readonly #broker: Broker
  readonly #stores: Pick<BrokerOptions, 'log' | 'ledgers'>

  constructor(broker: Broker) {
    this.#broker = broker
    this.#stores = broker.stores
  }

  async history(index: number): Promise<History> {
    const { machine } = this.#broker
    const { log } = this.#stores
    await readBarrier(this.#broker.log)
    const [firstIndex, lastIndex] = [log.base.index + 1, machine.appliedIndex]
    const isHeld = index >= firstIndex && index <= lastIndex
    const record = isHeld ? await log.readRecords(logIndex(index), logIndex(index), 1) : undefined
    const nameOf = (id: number): string => machine.topicById(id)?.name ?? ''
    return {
      level: machine.level,
      firstIndex,
      lastIndex,
      check: record && historyCheckOf(record),
      forks: machine.forks.map((fork) => ({ index: fork.index, timeMs: fork.time })),
      forwards: Array.from(machine.forwards(), ({ from, to, startedAt }) => ({
        from: nameOf(from),
        to: nameOf(to),
        startedAtMs: startedAt,
      })),
    }
  }

  async find({ name, origins }: OriginQuery): Promise<boolean[]> {
    const { machine, log } = this.#broker
    await readBarrier(log)
    if (name === '') return origins.map((one) => machine.recalled.has(one))
    const targets = [machine.topic(name), this.#stores.ledgers.ledger(name)].flatMap((one) =>
      one ? targetOf(one) : [],
    )
    return origins.map((one) => targets.some((target) => machine.resent.has(resentKey(target, one))))
  }

  /** Returns the number of items that were new. After an error, some of the first items may be stored. */
  async resend({ name, isLedger, items }: ResendBatch): Promise<number> {
    const { machine, log } = this.#broker
    requireValid(items)
    if (items.some(({ transaction }) => !Number.isSafeInteger(transaction)))
      throw new BrokerError('BAD_REQUEST', 'the number of a transaction has at most 53 bits')
    await readBarrier(log)
    for (let count = 0; ;) {
      const target = targetOf(isLedger ? this.#requireLedger(name) : requireTopic(machine, name))
      const rest = items.filter((item) => !machine.resent.has(resentKey(target, item)))
      if (rest.length === 0) return count
      await awaitRoom(this.#broker, 'resend')
      const reply = await (isLedger
        ? this.#append(name, rest)
        : this.#send(requireTopic(machine, name), rest))
      count += expectReply(reply, 'resent').count
    }
  }

  /** Cancels the pending messages of sends that another history has recalled, and returns their number. */
  async recall(sends: readonly Origin[]): Promise<number> {
    const { machine, log, reader } = this.#broker
    requireValid(sends)
    await readBarrier(log)
    const unknown = sends.filter((send) => !machine.recalled.has(send))
    const wanted = new Set(unknown.map(originText))
    let count = 0
    for (const dueMs of new Set(unknown.map(({ position }) => Math.min(position, STAMP_MS_MAX)))) {
      const keyAt = (ms: number): Uint8Array => timerRowKey({ dueMs: millis(ms), id: 0 })
      for await (const rows of log.scanRows(keyAt(dueMs), keyAt(dueMs + 1))) {
        for (const timer of rows.flatMap(([key, value]) => readTimer(key, value) ?? [])) {
          const send = sendOf(await reader.message(timer))
          if (send !== undefined && wanted.has(originText(send)) && (await this.#cancel(timer))) count++
        }
      }
    }
    if (unknown.length > 0)
      expectReply((await log.propose(encodeCommand({ type: 'noteRecalls', sends: unknown }))).reply, 'done')
    return count
  }

  /** False if the timer has become due, or its topic is gone. */
  async #cancel(timer: Timer): Promise<boolean> {
    const topic = this.#broker.machine.topicById(timer.topicId)
    if (topic === undefined) return false
    const requestKey = createHash('shake128', { outputLength: 16 }).update(`recall/${timer.id}`).digest()
    const request = { requestKey, topic: topic.name, topicId: topic.id, timer }
    const recalled = this.#broker.delays.recallInAnyTopic(topic, request).then(() => true)
    return (await unless(['ILLEGAL_OPERATION'], recalled)) ?? false
  }

  #requireLedger(name: string): LedgerView {
    const ledger = this.#stores.ledgers.ledger(name)
    if (ledger === undefined) throw new BrokerError('LEDGER_NOT_FOUND', `ledger "${name}" does not exist`)
    return ledger
  }

  async #append(name: string, entries: readonly ResendItem[]): Promise<Reply> {
    const { log, admission } = this.#broker
    const ledger = this.#requireLedger(name)
    if (this.#stores.ledgers.writers.tokenOf(name) !== 0) {
      throw new BrokerError(
        'WRITER_FENCED',
        `only the writer of ledger "${name}" may append: stop its candidates and repeat the command, or give the ledger's lines a new "ledger" and add --create`,
      )
    }
    const items = entries.map(({ position, check, bytes }) => {
      const body = encodeAppendBody(
        { expectedLast: null, key: null },
        [0, bytes.length],
        [bytes],
        bytes.length,
      )
      return { origin: { position, check }, body: bodyOf(encodeAppend(ledger.id, body)) }
    })
    const command = encodeCommand({ type: 'resend', target: targetOf(ledger), kind: 'append', items })
    return (await admission.admitEntries('resend', ledger, command.size, () => log.propose(command))).reply
  }

  /** Stores the first item at least. A batch without any bytes only records its origins. */
  async #send(topic: TopicView, all: readonly ResendItem[]): Promise<Reply> {
    const broker = this.#broker
    const refusal = broker.brokerGroups.sendRefusal()
    if (refusal !== null) throw refusal
    const kind = topic.messageType === MESSAGE_TYPE_LITE ? 'send' : 'sendToQueue'
    const head = { type: 'resend', target: targetOf(topic), kind } as const
    if (all.every(({ bytes }) => bytes.length === 0)) {
      const items = all.map((origin) => ({ origin, body: origin.bytes }))
      return (await broker.log.propose(encodeCommand({ ...head, items }))).reply
    }
    const now = broker.storeTime()
    const copies: { origin: Origin; queueId: number; copy: Uint8Array; body: Uint8Array }[] = []
    for (const item of all) {
      const { bytes, queueId } = item
      if (await this.#isOpen(topic, item)) {
        if (copies.length > 0) break
        await this.#commit(topic, item)
        const items = [{ origin: item, body: new Uint8Array() }]
        return (await broker.log.propose(encodeCommand({ ...head, items }))).reply
      }
      const { identityA } = headerOf(bytes)
      const copy = restoredMessage(bytes, {
        topic,
        now,
        isPending: true,
        identity: originText(item),
        identityA,
      })
      const send = { count: 1, messages: [copy], bytes: copy.length }
      const command =
        kind === 'send'
          ? encodeSend(topic.id, 1, [copy], copy.length)
          : encodeSendToQueue(topic.id, queueId, send)
      copies.push({ origin: item, queueId, copy, body: bodyOf(command) })
    }
    const [queueIds, messages] = [copies.map(({ queueId }) => queueId), copies.map(({ copy }) => copy)]
    return proposeRestored(broker, 'resend', topic, queueIds, messages, () =>
      encodeCommand({ ...head, items: copies }),
    )
  }

  /** Whether both histories have the half message, and only the lost one has its commit. A copy would be delivered beside it. */
  async #isOpen(topic: TopicView, { transaction, bytes }: ResendItem): Promise<boolean> {
    const open = this.#broker.machine.transaction(logPosition(transaction))
    return open?.topicId === topic.id && Buffer.compare(await this.#broker.reader.message(open), bytes) === 0
  }

  #commit({ name, id: topicId }: TopicView, { transaction }: ResendItem): Promise<void> {
    const id = { transaction: logPosition(transaction), topicId }
    return this.#broker.operations.endTransaction({ topic: name, id, resolution: 'commit' })
  }
}

function requireValid(origins: readonly Origin[]): void {
  if (origins.some(({ check }) => check >= CHECK_END))
    throw new BrokerError('BAD_REQUEST', 'the check of an origin has at most 48 bits')
}

function bodyOf({ chunks }: EncodedCommand): Uint8Array {
  return Buffer.concat(chunks).subarray(COMMAND_HEADER_BYTES)
}
