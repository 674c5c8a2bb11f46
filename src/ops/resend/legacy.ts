/** What only the files of versions 1 and 2, and clusters below `ORIGINS_LEVEL`, need. In doubt, a message is stored twice. */
import { randomUUID } from 'node:crypto'
import type { ExportedEntry, ExportedMessage } from '../../backup/exported-line.ts'
import type { AskHistory } from '../../backup/shared-history.ts'
import { utf8, utf8Text } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Kv } from '../../base/ports.ts'
import { unless } from '../../base/tasks/unless.ts'
import { liteTopicOf } from '../../broker/api/messages.ts'
import { fingerprintOf, headerOf } from '../../broker/api/queries.ts'
import {
  checkOf,
  entryOrigin,
  isServedBy,
  type Origin,
  originText,
  type OwedReader,
  type PreparedReaders,
  type ResendBatch,
  type ResendItem,
} from '../../broker/api/resend.ts'
import { ORIGINS_LEVEL } from '../../broker/machine/levels.ts'
import { LEDGER_CALL } from './cluster-ledger.ts'
import { type ClusterLink, RunningCluster, STORAGE_CALL } from './running-cluster.ts'

/** An old line of a message has no log position. Its store time stands in, and equal lines of one file are numbered. */
export async function legacyOriginOf(line: ExportedMessage | ExportedEntry, scratch: Kv): Promise<Origin> {
  if ('ledger' in line) return entryOrigin(line.ledger, line, line.body)
  const position = headerOf(line.stored).storedAtMs
  const key = utf8(`~equal/${line.topic}/${position}/${checkOf(line.stored)}`)
  const earlierCount = utf8Text((await scratch.get(key)) ?? new Uint8Array())
  await scratch.batch([{ key, value: utf8(String(Number(earlierCount) + 1)) }])
  return { position, check: checkOf(line.stored, earlierCount) }
}

/** A cluster that can neither compare logs nor remember resends. */
export class LegacyCluster extends RunningCluster {
  override readonly warning =
    `the cluster is below format level ${ORIGINS_LEVEL}, so a resend of ledger entries or of classic or AMQP messages cannot be repeated or continued. To avoid that, upgrade every member first`
  readonly #isExport: boolean

  constructor(link: ClusterLink, isExport: boolean) {
    super(link, [])
    this.#isExport = isExport
  }

  override histories(): AskHistory[] {
    return []
  }

  /**
   * An export leaves out the first message with an id, a born time and a content that the topic holds, and lists any equal one. A
   * resend cannot know which of several equal messages a line is, so it leaves out only a send that has no equals.
   */
  override async holds(topic: string, { stored }: { readonly stored: Uint8Array }): Promise<boolean> {
    if (!this.#isExport) return this.holdsSend(topic, stored)
    const key = utf8((await this.scanned(topic, false)) + fingerprintOf(stored))
    if ((await this.link.scratch.get(key)) === undefined) return false
    await this.link.scratch.batch([{ key, value: null }])
    return true
  }

  override async wereResent(_name: string, origins: readonly Origin[]): Promise<boolean[]> {
    return origins.map(() => false)
  }

  /** Whether the topic holds an equal message that may or may not be a copy of this one. */
  async holdsUnproven(topic: string, stored: Uint8Array): Promise<boolean> {
    const key = utf8((await this.scanned(topic, false)) + fingerprintOf(stored))
    return (await this.link.scratch.get(key)) !== undefined && !(await this.holdsSend(topic, stored))
  }

  /** Only an existing reader is ready. */
  override async prepare(readers: readonly OwedReader[]): Promise<PreparedReaders> {
    const isReady: boolean[] = []
    for (const reader of readers)
      isReady.push(
        await this.link.retry(() => (reader.group ? this.#hasGroup(reader) : this.#isSubscribed(reader))),
      )
    return { isReady, createdGroups: [] }
  }

  async #hasGroup({ group: name = '', dueMs = Number.POSITIVE_INFINITY }: OwedReader): Promise<boolean> {
    const { summary } =
      (await unless(['GROUP_NOT_FOUND'], this.link.admin.call('DescribeGroup', { name }))) ?? {}
    return summary != null && (summary.start === 'earliest' || summary.createdMs < dueMs)
  }

  async #isSubscribed(reader: OwedReader): Promise<boolean> {
    const { mqtt } = this.link
    const { clientId: own = '', filter = '' } = reader
    if (filter === '') return false
    const absences = ['CLIENT_NOT_FOUND', 'NOT_IMPLEMENTED'] as const
    const members =
      own === ''
        ? (await unless(absences, mqtt.call('ListSessions', { subscription: filter }, STORAGE_CALL)))
            ?.sessions
        : [{ clientId: own }]
    for (const { clientId } of members ?? []) {
      const detail = await unless(absences, mqtt.call('GetSession', { clientId }, STORAGE_CALL))
      const qos = detail?.subscriptions.find((one) => one.filter === filter)?.qos
      if (detail?.session && qos !== undefined && isServedBy({ ...detail.session, qos }, reader, Date.now()))
        return true
    }
    return false
  }

  override recall(): Promise<number> {
    const advice = 'upgrade every member, or delete the lines with "recalled"'
    return Promise.reject(
      new BrokerError(
        'ILLEGAL_OPERATION',
        `the file has recalls, which need format level ${ORIGINS_LEVEL}: ${advice}`,
      ),
    )
  }

  override async store(group: string, { name, isLedger, items: all }: ResendBatch): Promise<number> {
    const { scratch, retry } = this.link
    const items: ResendItem[] = []
    // Concatenated files repeat origins.
    for (const item of all) {
      const key = utf8(`~stored/${name}/${originText(item)}`)
      if ((await scratch.get(key)) !== undefined) continue
      await scratch.batch([{ key, value: Uint8Array.of(1) }])
      items.push(item)
    }
    if (items.length === 0) return 0
    let attempts = 0
    return retry(() => {
      // The failed attempt may have stored some of the items.
      const isRetry = attempts++ > 0
      if (isRetry) this.forgetScans()
      return isLedger ? this.#append(name, items) : this.#restore(group, name, items, isRetry)
    })
  }

  async #append(ledger: string, items: readonly ResendItem[]): Promise<number> {
    const idempotencyKey = `resend/${checkOf(items.map(originText).join())}`
    const request = { ledger, entries: items.map(({ bytes }) => bytes), idempotencyKey }
    return (await this.link.ledgers.call('Append', request, LEDGER_CALL)).repeated ? 0 : items.length
  }

  async #restore(
    group: string,
    name: string,
    items: readonly ResendItem[],
    isRetry: boolean,
  ): Promise<number> {
    const { storage } = this.link
    const session = { name, session: randomUUID(), brokerGroups: this.scopeOf(group) }
    // The first page of a scan opens the session, and waits for the last batch of an earlier one.
    await storage.call('ScanTopic', session, STORAGE_CALL)
    const batches = new Map<string, { queueId: number; liteTopic: string; messages: Uint8Array[] }>()
    for (const { queueId, bytes } of items) {
      if (await this.holdsSend(name, bytes)) continue
      if (isRetry && (await this.holdsUnproven(name, bytes)))
        throw new BrokerError(
          'ILLEGAL_OPERATION',
          `an interrupted batch may be stored in topic "${name}": export again, and resend the new file`,
          { outcome: 'unknown' },
        )
      const liteTopic = liteTopicOf(bytes)
      const key = liteTopic === '' ? String(queueId) : `/${liteTopic}`
      const batch = batches.get(key) ?? { queueId, liteTopic, messages: [] }
      batches.set(key, batch)
      batch.messages.push(bytes)
    }
    for (const [at, batch] of [...batches.values()].entries())
      await storage.call(
        'RestoreMessages',
        { ...session, ...batch, sequence: at + 1, isPending: true },
        STORAGE_CALL,
      )
    return items.length
  }
}
