/** Finds out whether a group accepts sends, and checks that the verdict of `status` says the same. */
import { assert } from '../../../../src/base/assert.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { MESSAGE_TYPE_DELAY, MESSAGE_TYPE_NORMAL } from '../../../../src/broker/machine/catalog/topics.ts'
import type { Cluster } from '../member/cluster.ts'
import { sendTo } from './messages.ts'
import { SCRATCH_KEY } from '../member/scratch.ts'
import { promisesWrites, statusOf } from '../checks/status.ts'

const TOPIC = 'probe'
const PROBE_EVERY_MS = 1000
/** Members measure and report once a second, so the verdict can be wrong for this many probes in a row. */
const DISAGREEMENTS_MAX = 3
const OUTCOME_LIMIT_MS = 90_000

export type SendOutcome = 'accepted' | 'unanswered' | BrokerError['code']

/** The refusals of a group that has a leader and lacks a resource. */
const EXHAUSTED: ReadonlySet<SendOutcome> = new Set(['DISK_FULL', 'BUSY'])

export class SendProbe {
  readonly #cluster: Cluster
  /** The start of the latest probe with each outcome. */
  readonly #lastMs = new Map<SendOutcome, number>()
  #isStopped = false

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  async run(): Promise<void> {
    const cluster = this.#cluster
    await cluster.operator.createTopic(TOPIC)
    for (let disagreements = 0; !this.#isStopped; await cluster.sleep(PROBE_EVERY_MS)) {
      const { nowMs } = cluster
      const outcome = await this.send(TOPIC, 0)
      this.#lastMs.set(outcome, nowMs)
      const isWrong = promisesWrites(statusOf(cluster)) ? EXHAUSTED.has(outcome) : outcome === 'accepted'
      disagreements = isWrong ? disagreements + 1 : 0
      assert(disagreements <= DISAGREEMENTS_MAX, 'status says whether sends are accepted', { outcome })
    }
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Waits for a later probe with this outcome. Without one, the run fails with `property` as its message. */
  expect(outcome: SendOutcome, property: string): Promise<void> {
    const { nowMs } = this.#cluster
    return this.#cluster.until(property, OUTCOME_LIMIT_MS, () => (this.#lastMs.get(outcome) ?? 0) > nowMs)
  }

  /** Sends one message to the leader, for no consumer. */
  async send(topic: string, bodyBytes: number, delayMs = 0): Promise<SendOutcome> {
    const cluster = this.#cluster
    const requestKey = cluster.newRequestKey()
    const messageType = delayMs > 0 ? MESSAGE_TYPE_DELAY : MESSAGE_TYPE_NORMAL
    const [id, value] = [Buffer.from(requestKey).toString('hex'), cluster.clock.wall() + delayMs]
    const messages = [{ key: SCRATCH_KEY, id, messageType, bodyBytes, value, lane: '', text: '' }]
    const answer = await cluster.call(({ broker }) =>
      sendTo(broker, { protocol: 'grpc', topic, queueId: 0, requestKey, messages }).then(
        (): SendOutcome => 'accepted',
        (error: unknown) => (error instanceof BrokerError ? error.code : Promise.reject(error)),
      ),
    )
    return answer?.value ?? 'unanswered'
  }
}
