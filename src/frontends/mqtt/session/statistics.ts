/** The statistics under `$SYS/broker/`, with Mosquitto's names. A member sends its own with QoS 0, and stores none. */
import { utf8 } from '../../../base/bytes.ts'
import { LevelTree, type StoredSubscription } from '../../../broker/api/mqtt.ts'
import { PROGRAM_VERSION } from '../../../observe/version.ts'
import { encodePublishHead } from '../codec/encode.ts'
import { Load } from './load.ts'
import type { SessionHost } from './session-host.ts'
import type { Counters, Shared } from './shared.ts'

/** How often the statistics are updated. A shared subscription gets none. */
const INTERVAL_MS = 10_000
const NO_PROPERTIES = new Uint8Array()

interface Statistic {
  readonly name: Uint8Array
  readonly read: (shared: Shared) => string | number | undefined
}

const LOADS = Object.entries<(counters: Counters) => number>({
  'messages/received': received,
  'messages/sent': ({ delivered }) => delivered,
  'publish/received': received,
  'publish/sent': ({ delivered }) => delivered,
  'publish/dropped': dropped,
  'bytes/received': ({ receivedBytes }) => receivedBytes,
  'bytes/sent': ({ sentBytes }) => sentBytes,
  sockets: ({ accepted }) => accepted,
  connections: ({ connects }) => connects,
}).flatMap(([kind, count]) =>
  [1, 5, 15].map((minutes) => ({ name: `load/${kind}/${minutes}min`, minutes, count })),
)

const STATISTICS = treeOf({
  version: () => `dledger version ${PROGRAM_VERSION}`,
  uptime: ({ clock, startedMono }) => `${Math.floor((clock.mono() - startedMono) / 1000)} seconds`,
  'clients/connected': ({ byId }) => byId.size,
  'clients/active': ({ byId }) => byId.size,
  'clients/total': ({ totals }) => totals?.()?.sessions,
  'subscriptions/count': ({ totals }) => totals?.()?.subscriptions,
  'retained messages/count': ({ totals }) => totals?.()?.retained,
  'messages/received': ({ counters }) => received(counters),
  'messages/sent': ({ counters }) => counters.delivered,
  'publish/messages/received': ({ counters }) => received(counters),
  'publish/messages/sent': ({ counters }) => counters.delivered,
  'publish/messages/dropped': ({ counters }) => dropped(counters),
  'bytes/received': ({ counters }) => counters.receivedBytes,
  'bytes/sent': ({ counters }) => counters.sentBytes,
  ...Object.fromEntries(
    LOADS.map(({ name }, at) => [name, ({ loads }: Shared) => loads[at]?.perMinute.toFixed(2)]),
  ),
})

interface Watch extends Pick<StoredSubscription, 'options'> {
  /** The latest value that the client has of each matching statistic; `undefined` before the first. */
  readonly sent: Map<Statistic, ReturnType<Statistic['read']>>
  dueMono: number
}

/** The subscriptions of one connection that match a statistic. */
export class StatisticsFeed {
  readonly #host: SessionHost
  readonly #watches = new Map<string, Watch>()

  constructor(host: SessionHost) {
    this.#host = host
  }

  subscribed(
    { text, options }: Pick<StoredSubscription, 'text' | 'options'>,
    sendsRetained: 'always' | 'ifNew' | 'never',
  ): void {
    const isOwed = sendsRetained === 'always' || (sendsRetained === 'ifNew' && !this.#watches.has(text))
    const sent: Watch['sent'] = new Map()
    for (const statistic of STATISTICS.search(text))
      if (statistic !== undefined) sent.set(statistic, isOwed ? undefined : statistic.read(this.#host.shared))
    if (sent.size > 0) this.#watches.set(text, { options, sent, dueMono: 0 })
  }

  unsubscribed(text: string): void {
    this.#watches.delete(text)
  }

  /** Sends the changed values of the subscriptions that are due. */
  send(): void {
    const { shared, permissions, output } = this.#host
    const now = shared.clock.mono()
    for (const [text, watch] of this.#watches) {
      if (now < watch.dueMono || output.isBlocked) continue
      watch.dueMono = now + INTERVAL_MS
      if (permissions.subscribeFault(text) === undefined) this.#sendChanged(watch)
    }
    output.flush()
  }

  #sendChanged({ options, sent }: Watch): void {
    const { shared, output, dialect } = this.#host
    for (const [statistic, previous] of sent) {
      const value = statistic.read(shared)
      if (value === undefined || value === previous) continue
      const payload = utf8(String(value))
      const head = encodePublishHead(dialect, {
        name: statistic.name,
        qos: 0,
        isRetained: previous === undefined || options.retainAsPublished,
        isDuplicate: false,
        packetId: 0,
        identifier: options.identifier,
        expirySeconds: undefined,
        properties: NO_PROPERTIES,
        payloadBytes: payload.length,
      })
      if (head.length + payload.length <= dialect.packetBytesMax && output.publish(head, payload))
        sent.set(statistic, value)
    }
  }
}

/** The averages for `Shared.loads`, which the caller samples. */
export function loadsOf(counters: Counters, nowMono: number): Load[] {
  return LOADS.map(({ minutes, count }) => new Load(minutes, () => count(counters), nowMono))
}

function received({ published, refused }: Counters): number {
  return published + refused
}

function dropped({ refused, skipped }: Counters): number {
  return refused + skipped
}

function treeOf(readers: Readonly<Record<string, Statistic['read']>>): LevelTree<Statistic> {
  const tree = new LevelTree<Statistic>()
  for (const [suffix, read] of Object.entries(readers)) {
    const name = `$SYS/broker/${suffix}`
    tree.add(name, { name: utf8(name), read })
  }
  return tree
}
