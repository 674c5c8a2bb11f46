/** Purges and compaction, on any member. Every operation runs on the leader. */
import { z } from 'zod'
import type { Retention } from '../broker/retention/retention.ts'
import type { Calls } from '../routing/calls/calls.ts'
import { json } from '../routing/calls/codecs.ts'
import type {
  CompactionPlan,
  CompactRequest,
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

export class StorageOperations {
  readonly #calls: Calls

  constructor(retention: Pick<Retention, 'purge' | 'compaction'>, calls: Calls) {
    this.#calls = calls
    calls.serve(PREVIEW_PURGE, ({ name }) => retention.purge.preview(name))
    calls.serve(PURGE, ({ name }) => retention.purge.run(name))
    calls.serve(PLAN, (request) => retention.compaction.plan(request))
    calls.serve(COMPACT, (request) => retention.compaction.step(request))
  }

  purgeTopic({ name, dryRun }: PurgeTopicRequest): Promise<PurgeTopicResponse> {
    return this.#calls.toLeader(dryRun ? PREVIEW_PURGE : PURGE, { name })
  }

  planCompaction({ ignoreLagging }: PlanCompactionRequest): Promise<CompactionPlan> {
    return this.#calls.toLeader(PLAN, { ignoreLagging })
  }

  /** Compacts one segment, and returns the start of the log. */
  compact({ target, ignoreLagging }: CompactRequest): Promise<number> {
    return this.#calls.toLeader(COMPACT, { target, ignoreLagging })
  }
}
