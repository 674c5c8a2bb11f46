/** Compares the acknowledged messages with the surviving cluster and the files of `site return`, and sends the files again. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExportedEntry } from '../../../../src/backup/exported-entry.ts'
import { parseAnyLine, type parseExportedLine } from '../../../../src/backup/exported-message.ts'
import type { SavedMessage } from '../../../../src/backup/saved-topic.ts'
import { assert, broken } from '../../../../src/base/assert.ts'
import { EntryReader } from '../../../../src/broker/ledger/entry-reader.ts'
import { readStoredHeader } from '../../../../src/broker/machine/queue/stored-message.ts'
import { TopicRestore } from '../../../../src/broker/restore/topic-restore.ts'
import { appendMissing } from '../../../../src/ops/topic-restore/append-missing.ts'
import { copyMissing } from '../../../../src/ops/topic-restore/copy-missing.ts'
import type { LedgerCalls } from '../../../../src/rpc/generated/ledger-types.ts'
import { SimKv } from '../../../support/sim-kv.ts'
import type { Cluster } from '../cluster.ts'
import { streamOf } from '../data-directory.ts'
import type { Service } from '../member.ts'
import { keyOf, keysIn } from '../messages.ts'
import type { StoredMessage } from './history.ts'
import type { Senders } from './senders.ts'
import type { SiteOperator } from './site-operator.ts'
import { idOf, JOBS, LEDGER } from './topics.ts'
import type { World } from './world.ts'

type Line = (ReturnType<typeof parseExportedLine> | ExportedEntry) & {
  readonly topic: string
  readonly key: string
  readonly undecided: boolean
}

interface LostFile {
  readonly cluster: Cluster
  /** The superseded cluster. */
  readonly clusterId: string
  readonly lines: readonly Line[]
}

export class LostMessages {
  /** A real directory. */
  readonly directory = mkdtempSync(join(tmpdir(), 'dledger-sites-'))
  readonly #world: World
  readonly #senders: Senders
  readonly #operator: SiteOperator
  readonly #readNames = new Set<string>()

  constructor(world: World, senders: Senders, operator: SiteOperator) {
    this.#operator = operator
    this.#world = world
    this.#senders = senders
    world.first.cleanups.push(() => rmSync(this.directory, { recursive: true }))
  }

  /** The messages and ledger entries of the surviving branch. */
  async stored(): Promise<StoredMessage[]> {
    const world = this.#world
    const entries = world.has('ledger')
      ? await world.groups.at(-1)?.operator.run('ledger read', entriesOf)
      : []
    return [...[...world.latest.values()].flatMap((id) => world.historyOf(id).messages), ...(entries ?? [])]
  }

  async checkStored(): Promise<void> {
    const { owed, transactions } = this.#senders
    const stored = new Set<string>()
    for (const message of await this.stored()) {
      const id = idOf(message)
      assert(!stored.has(id), 'no message is stored twice', { id, sender: owed.get(id) })
      assert(transactions.get(message.key) !== false, 'no rolled-back message is stored', { id })
      stored.add(id)
    }
    const lost = [...owed].filter(([id]) => !stored.has(id))
    assert(lost.length === 0, 'every acknowledged message is stored', { lost })
  }

  /** `inexact` are the clusters whose export warned of retention. */
  async checkAndResend(inexact: ReadonlySet<string>): Promise<void> {
    const world = this.#world
    const { owed } = this.#senders
    const files = this.#readNewFiles()
    const stored = new Set((await this.stored()).map(idOf))
    const exported = new Map<string, Set<string>>()
    for (const file of files) {
      const ids = exported.get(file.clusterId) ?? new Set()
      exported.set(file.clusterId, ids)
      this.#checkFile(file, stored, ids, !inexact.has(file.clusterId))
    }
    const isMissing = (id: string): boolean =>
      !stored.has(id) && ![...exported.values()].some((ids) => ids.has(id))
    for (const clusterId of inexact) {
      world.first.tally.add('reached: export after retention')
      for (const message of world.historyOf(clusterId).messages)
        if (message.isExpired && isMissing(idOf(message))) owed.delete(idOf(message))
    }
    const lost = [...owed].filter(([id]) => isMissing(id))
    assert(lost.length === 0, 'every acknowledged message is in the cluster or in a file', { lost })
    for (const file of files) await this.#resend(file, stored)
  }

  #readNewFiles(): LostFile[] {
    const names = readdirSync(this.directory).filter(
      (name) => name.endsWith('.jsonl') && !this.#readNames.has(name),
    )
    return names.sort().map((name) => {
      this.#readNames.add(name)
      const [, group, clusterId = ''] = /^(\w+)-(.+)-\d+\.jsonl$/.exec(name) ?? []
      const texts = readFileSync(join(this.directory, name), 'utf8').split('\n').slice(0, -1)
      return {
        cluster:
          this.#world.groups.find((one) => one.group === group) ?? broken('a file names a group', { name }),
        clusterId,
        lines: texts.map((text) => lineOf(text, name)),
      }
    })
  }

  /** Adds the decided lines to `exported`, which has those of the cluster's earlier files. */
  #checkFile(
    { cluster, clusterId, lines }: LostFile,
    stored: ReadonlySet<string>,
    exported: Set<string>,
    isExact: boolean,
  ): void {
    const world = this.#world
    const { owed, recalled, transactions } = this.#senders
    // The survivor can hold a send of a deposed leader, whose retry the old site stored, or a repeated `topic restore`.
    const repeated = world
      .historyOf(world.latest.get(cluster) ?? '')
      .keysUnknownTo(world.historyOf(clusterId))
    for (const line of lines) {
      const { key, undecided } = line
      const id = idOf(line)
      // The survivor can commit a transaction that was open at the fork too.
      const mayBeStored = !isExact || repeated.includes(key) || (transactions.has(key) && !undecided)
      assert(mayBeStored || !stored.has(id), 'an exported message is missing', { id, clusterId })
      cluster.tally.add(`reached: exported ${undecided ? 'undecided' : (owed.get(id) ?? 'unacknowledged')}`)
      if (undecided) continue
      assert(!exported.has(id), 'a message is exported once', { id })
      // A branch can continue a deposed leader's copy of a send, whose retry the survivor has stored and recalled.
      const isRecalled = recalled.has(key) && !repeated.includes(key)
      assert(!isRecalled && transactions.get(key) !== false, 'no withdrawn message is exported', {
        id,
      })
      exported.add(id)
    }
  }

  /**
   * As `produce --resend --create`, which recognizes the messages that a topic has. It cannot recognize an expired one, nor an
   * MQTT or AMQP message that two leaders have converted, so the operator deletes those lines.
   */
  async #resend({ cluster, lines }: LostFile, stored: Set<string>): Promise<void> {
    const mayExpire = this.#world.has('outage')
    const isConverted = (line: Line): boolean =>
      line.topic === JOBS || ('stored' in line && readStoredHeader(line.stored)?.isMqtt === true)
    const isDeleted = (line: Line): boolean => stored.has(idOf(line)) && (mayExpire || isConverted(line))
    const wanted = lines.filter((line) => !line.undecided && !isDeleted(line))
    for (const line of wanted) stored.add(idOf(line))
    await this.#append(lines.filter((line) => 'ledger' in line))
    const messages = wanted.filter((line) => 'stored' in line)
    for (const topic of new Set(messages.map((line) => line.topic))) {
      const own = messages.filter((line) => line.topic === topic)
      // A retry would repeat the messages that the small retention has removed meanwhile, so each call sends few.
      while (own.length > 0) {
        const some = own.splice(0, mayExpire ? 16 : Infinity)
        const { messageType } = some[0]?.creation ?? broken('there is a line')
        await cluster.operator.run(`produce --resend ${topic}`, (service) =>
          copyInto(service, topic, messageType, some),
        )
      }
    }
  }

  async #append(entries: readonly ExportedEntry[]): Promise<void> {
    const [first] = entries
    if (first === undefined) return
    const addresses = this.#world.deployed().map(({ client }) => client)
    const client = this.#operator.workstation.open<LedgerCalls>(addresses, 'dledger.v1.Ledger')
    const appending = { ...first, client, creation: undefined, onStored: () => undefined }
    await this.#operator.insist(`produce --resend ${first.ledger}`, () =>
      appendMissing(() => streamOf(entries), { ...appending, scratch: new SimKv() }),
    )
  }
}

function lineOf(text: string, source: string): Line {
  const line = parseAnyLine(text, source)
  if ('stored' in line) return { ...line, key: keyOf(line.stored) }
  return { ...line, topic: line.ledger, key: keysIn(line.body).join(), undecided: false }
}

/** The common part of `topic restore` and `produce --resend`. */
export async function copyInto(
  { broker, admin }: Service,
  name: string,
  messageType: number,
  messages: readonly SavedMessage[],
): Promise<void> {
  if (broker.machine.topic(name) === undefined) await admin.createTopic(name, messageType, 2)
  const count = broker.machine.topic(name)?.queueCount ?? 1
  const target = { count, writableCount: count, isPriority: false }
  const copying = { name, target, savedAtMs: 0, dryRun: false, onProgress: () => undefined }
  await copyMissing(streamOf(messages), {
    ...copying,
    leader: new TopicRestore(broker),
    scratch: new SimKv(),
  })
}

async function entriesOf({ ledgers, broker }: Service): Promise<StoredMessage[]> {
  const { id, firstIndex, nextIndex } = ledgers.ledger(LEDGER) ?? broken('the ledger exists')
  const reader = new EntryReader(ledgers, broker.log)
  const keys: string[] = []
  for (let index: number = firstIndex; index < nextIndex; index++)
    for (const { body } of await reader.entries(id, index, index, 1)) keys.push(...keysIn(body))
  return keys.map((key) => ({ topic: LEDGER, key, isExpired: false }))
}
