/** Purges, restores of topics and compaction, on any member. Every operation runs on the leader. */
import { z } from 'zod'
import { unless } from '../base/tasks/unless.ts'
import type { Broker } from '../broker/api/lifecycle.ts'
import { type RestoreBatch, type Scan, type ScanPage, TopicRestore } from '../broker/api/queries.ts'
import {
  type History,
  type Origin,
  type OriginQuery,
  type OwedReader,
  type PreparedReaders,
  prepareReaders,
  type ResendBatch,
  type ResendItem,
  ResendLeader,
} from '../broker/api/resend.ts'
import type { Calls } from '../routing/calls/calls.ts'
import { EMPTY_JSON, json } from '../routing/calls/codecs.ts'
import type {
  CompactionPlan,
  CompactRequest,
  CompactResponse,
  MemberLog,
  PlanCompactionRequest,
  PurgeTopicRequest,
  PurgeTopicResponse,
} from '../rpc/generated/storage-types.ts'
import { leaderCall, leaderRead } from './admin-call.ts'

/** These calls can read many pointers or copy a segment. */
const LONG = { timeoutMs: 60_000 }

const topic = json(z.object({ name: z.string() }))
const compaction = z.object({ ignoreLagging: z.boolean() })

const PREVIEW_PURGE = leaderRead('storage/previewPurge', topic, json<PurgeTopicResponse>())
const PURGE = { ...leaderCall('storage/purge', topic, json<PurgeTopicResponse>()), ...LONG }
const PLAN = { ...leaderRead('storage/plan', json(compaction), json<CompactionPlan>()), ...LONG }
const COMPACT = {
  ...leaderCall('storage/compact', json(compaction.extend({ target: z.number() })), json(z.number())),
  ...LONG,
}
const MEMBER_LOGS = leaderRead('storage/memberLogs', json(z.object({})), json<MemberLog[]>())
const SCAN = { ...leaderCall('storage/scanTopic', json<Scan>(), json<ScanPage>()), ...LONG }
const base64Batch = json<Omit<RestoreBatch, 'messages'> & { readonly messages: readonly string[] }>()
const RESTORE = {
  ...leaderCall('storage/restoreMessages', base64Batch, EMPTY_JSON),
  ...LONG,
  charges: 'request',
} as const
const HISTORY = leaderRead('storage/history', json(z.object({ index: z.number() })), json<History>())
const FIND_ORIGINS = leaderRead('storage/findOrigins', json<OriginQuery>(), json<boolean[]>())
const PREPARE_READERS = {
  ...leaderCall(
    'storage/prepareReaders',
    json<{ readonly readers: readonly OwedReader[] }>(),
    json<PreparedReaders>(),
  ),
  ...LONG,
}
type Base64Item = Omit<ResendItem, 'bytes'> & { readonly bytes: string }
const base64Resend = json<Omit<ResendBatch, 'items'> & { readonly items: readonly Base64Item[] }>()
const RESEND = {
  ...leaderCall('storage/resend', base64Resend, json(z.number())),
  ...LONG,
  charges: 'request',
} as const
const RESEND_RECALLS = {
  ...leaderCall('storage/resendRecalls', json<{ readonly sends: readonly Origin[] }>(), json(z.number())),
  ...LONG,
}

export class StorageOperations {
  readonly #calls: Calls

  constructor(broker: Broker, calls: Calls) {
    const { retention } = broker
    this.#calls = calls
    calls.serve(PREVIEW_PURGE, ({ name }) => retention.purge.preview(name))
    calls.serve(PURGE, ({ name }) => retention.purge.run(name))
    calls.serve(PLAN, (request) => retention.compaction.plan(request))
    calls.serve(COMPACT, (request) => retention.compaction.step(request))
    calls.serve(MEMBER_LOGS, () => memberLogs(broker))
    const restore = new TopicRestore(broker)
    calls.serve(SCAN, (request) => restore.scan(request))
    calls.serve(RESTORE, (batch) =>
      restore.append({ ...batch, messages: batch.messages.map((text) => Buffer.from(text, 'base64')) }),
    )
    const resends = new ResendLeader(broker)
    calls.serve(HISTORY, ({ index }) => resends.history(index))
    calls.serve(FIND_ORIGINS, (query) => resends.find(query))
    calls.serve(PREPARE_READERS, ({ readers }) => prepareReaders(broker, readers))
    calls.serve(RESEND, ({ items, ...batch }) =>
      resends.resend({
        ...batch,
        items: items.map((one) => ({ ...one, bytes: Buffer.from(one.bytes, 'base64') })),
      }),
    )
    calls.serve(RESEND_RECALLS, ({ sends }) => resends.recall(sends))
  }

  describeHistory(index: number): Promise<History> {
    return this.#calls.toLeader(HISTORY, { index })
  }

  async findOrigins(query: OriginQuery): Promise<{ isKnown: boolean[] }> {
    return { isKnown: await this.#calls.toLeader(FIND_ORIGINS, query) }
  }

  prepareReaders(readers: readonly OwedReader[]): Promise<PreparedReaders> {
    return this.#calls.toLeader(PREPARE_READERS, { readers })
  }

  async resend(batch: ResendBatch): Promise<{ count: number }> {
    const items = batch.items.map((one) => ({ ...one, bytes: Buffer.from(one.bytes).toString('base64') }))
    return { count: await this.#calls.toLeader(RESEND, { ...batch, items }) }
  }

  async resendRecalls(sends: readonly Origin[]): Promise<{ count: number }> {
    return { count: await this.#calls.toLeader(RESEND_RECALLS, { sends }) }
  }

  scanTopic(request: Scan): Promise<ScanPage> {
    return this.#calls.toLeader(SCAN, request)
  }

  async restoreMessages(batch: RestoreBatch): Promise<Record<string, never>> {
    const messages = batch.messages.map((stored) => Buffer.from(stored).toString('base64'))
    await this.#calls.toLeader(RESTORE, { ...batch, messages })
    return {}
  }

  purgeTopic({ name, dryRun }: PurgeTopicRequest): Promise<PurgeTopicResponse> {
    return this.#calls.toLeader(dryRun ? PREVIEW_PURGE : PURGE, { name })
  }

  planCompaction({ ignoreLagging }: PlanCompactionRequest): Promise<CompactionPlan> {
    return this.#calls.toLeader(PLAN, { ignoreLagging })
  }

  /** Compacts one segment. */
  async compact({ target, ignoreLagging }: CompactRequest): Promise<CompactResponse> {
    const floor = await this.#calls.toLeader(COMPACT, { target, ignoreLagging })
    const members = (await unless(['NOT_IMPLEMENTED'], this.#calls.toLeader(MEMBER_LOGS, {}))) ?? []
    return { floor, members }
  }
}

async function memberLogs(broker: Broker): Promise<MemberLog[]> {
  const { id: ownId, peers } = broker.log.status
  const spaces = (await broker.groupSpace.poll()).set(ownId, broker.diskSpace)
  return [ownId, ...peers.map(({ peer }) => peer)]
    .sort((one, other) => one - other)
    .map((id) => {
      const log = spaces.get(id)?.log
      return log === undefined ? { id } : { id, start: log.start, logBytes: log.end - log.start }
    })
}
