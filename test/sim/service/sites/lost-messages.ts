/** Compares the acknowledged messages with the surviving cluster and the files of `site return`, and sends the files again. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseExportedLine } from '../../../../src/backup/exported-line.ts'
import type { SavedMessage } from '../../../../src/backup/saved-topic.ts'
import { assert, broken } from '../../../../src/base/assert.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { EntryReader } from '../../../../src/broker/ledger/entry-reader.ts'
import { TopicRestore } from '../../../../src/broker/restore/topic-restore.ts'
import { openCluster } from '../../../../src/ops/resend/open-cluster.ts'
import { resendFile } from '../../../../src/ops/resend/resend.ts'
import { copyMissing } from '../../../../src/ops/topic-restore/copy-missing.ts'
import { SimKv } from '../../../support/simulated/sim-kv.ts'
import { sortedFileOf } from '../../../support/sorted-file.ts'
import type { Cluster } from '../member/cluster.ts'
import { streamOf } from '../member/data-directory.ts'
import type { Service } from '../member/member.ts'
import { keyOf, keysIn } from '../clients/messages.ts'
import { stub } from '../checks/status.ts'
import type { StoredMessage } from './history.ts'
import type { Senders } from './senders.ts'
import type { SiteOperator } from './site-operator.ts'
import { idOf, LEDGER } from './topics.ts'
import type { World } from './world.ts'

interface Line {
  readonly text: string
  readonly topic: string
  readonly key: string
  readonly undecided: boolean
}

interface LostFile {
  readonly cluster: Cluster
  /** The superseded cluster. */
  readonly clusterId: string
  readonly lines: readonly Line[]
  readonly recalls: readonly string[]
}

export class LostMessages {
  /** A real directory. */
  readonly directory = mkdtempSync(join(tmpdir(), 'dledger-sites-'))
  readonly #world: World
  readonly #senders: Senders
  readonly #operator: SiteOperator
  readonly #recalledInFiles = new Set<string>()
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
      assert(!this.#recalledInFiles.has(message.key), 'a recalled message stays recalled', { id })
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
      // The device subscribes before any fork, so the operator deletes the relayed copies that an export lists in doubt.
      const texts = readFileSync(join(this.directory, name), 'utf8')
        .split('\n')
        .slice(0, -1)
        .filter((text) => !text.includes('"relayed":true'))
      return {
        cluster:
          this.#world.groups.find((one) => one.group === group) ?? broken('a file names a group', { name }),
        clusterId,
        lines: texts.flatMap((text) => lineOf(text, name)),
        recalls: texts.filter((text) => lineOf(text, name).length === 0),
      }
    })
  }

  /** Adds the decided lines to `exported`, which has those of the cluster's earlier files. */
  #checkFile(file: LostFile, stored: ReadonlySet<string>, exported: Set<string>, isExact: boolean): void {
    const { cluster, clusterId, lines } = file
    const { owed, recalled, transactions } = this.#senders
    const repeated = this.#repeatedKeys(file)
    for (const line of lines) {
      const { key, undecided } = line
      const id = idOf(line)
      // The survivor can commit a transaction that was open at the fork too.
      const mayBeStored = !isExact || repeated.includes(key) || (transactions.has(key) && !undecided)
      assert(mayBeStored || !stored.has(id), 'an exported message is missing', { id, clusterId })
      cluster.tally.add(`reached: exported ${undecided ? 'undecided' : (owed.get(id) ?? 'unacknowledged')}`)
      if (undecided) continue
      assert(!exported.has(id), 'a message is exported once', { id })
      // A stopped member cannot know that the survivor has recalled a retry. `checkStored` requires that the resend knows it.
      const isRecalled = recalled.has(key) && !repeated.includes(key)
      assert(!isRecalled && transactions.get(key) !== false, 'no withdrawn message is exported', {
        id,
      })
      exported.add(id)
    }
  }

  /**
   * As `produce --resend --create`, twice. A retry that both sites stored has two origins, and a file that reaches back before the
   * fork can have messages that the cluster has deleted, so the operator deletes those lines.
   */
  async #resend(file: LostFile, stored: Set<string>): Promise<void> {
    const world = this.#world
    const repeated = this.#repeatedKeys(file)
    const isDeleted = (line: Line): boolean =>
      stored.has(idOf(line)) && (world.has('outage') || repeated.includes(line.key))
    const wanted = file.lines.filter((line) => !line.undecided && !isDeleted(line))
    for (const line of wanted) {
      if (this.#senders.recalled.has(line.key) && !stored.has(idOf(line))) this.#recalledInFiles.add(line.key)
      else stored.add(idOf(line))
    }
    const texts = [...file.recalls, ...wanted.map(({ text }) => text)]
    // The small log of an outage takes no full batch.
    while (texts.length > 0) await this.#send(texts.splice(0, world.has('outage') ? 6 : Infinity))
  }

  async #send(texts: readonly string[]): Promise<void> {
    const world = this.#world
    const sorted = await sortedFileOf(texts)
    const clientOf = (service: string) => ({
      call: (name: string, request: object) =>
        this.#operator.workstation.call(world.deployed(), service, name, request),
    })
    const link = {
      groups: world.groups.map(({ group }) => ({ name: group, isActive: true })),
      admin: clientOf('Admin'),
      storage: clientOf('Storage'),
      ledgers: clientOf('Ledger'),
      mqtt: clientOf('Mqtt'),
      retry: (step: () => Promise<unknown>) => step(),
      onProgress: () => undefined,
    }
    const options = { createsTopics: true, skipsAbsentReaders: false }
    for (const _ of [1, 2])
      await this.#operator.insist('produce --resend', async () => {
        const cluster = await openCluster(stub({ ...link, scratch: new SimKv() }))
        const { heldBack, unserved } = await resendFile(sorted, cluster, options, 0)
        // The command advises the flag for the readers that a file cannot name.
        const absent = unserved.filter(({ isAbsent }) => isAbsent)
        options.skipsAbsentReaders = heldBack > 0 && absent.every(({ otherGroups }) => otherGroups)
        if (heldBack > 0) throw new BrokerError('BUSY', 'a reader is absent')
      })
  }

  /** The survivor can hold a send of a deposed leader, whose retry the old site stored, or a repeated `topic restore`. */
  #repeatedKeys({ cluster, clusterId }: LostFile): string[] {
    const world = this.#world
    return world.historyOf(world.latest.get(cluster) ?? '').keysUnknownTo(world.historyOf(clusterId))
  }
}

/** Empty for a recall, and for a shared message, which a resend never stores. */
function lineOf(text: string, source: string): Line[] {
  const line = parseExportedLine(text, source)
  if ('recalled' in line || ('stored' in line && line.shared === true)) return []
  if ('stored' in line) return [{ ...line, text, key: keyOf(line.stored) }]
  return [{ text, topic: line.ledger, key: keysIn(line.body).join(), undecided: false }]
}

/** As `topic restore`. */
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
