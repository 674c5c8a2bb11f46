/** The delays and the delivery rate that the product promises, checked by a fixed script with consumers of every protocol. */
import { assert } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Cause } from '../../../../src/health/diagnosis/finding.ts'
import { stub } from '../checks/status.ts'
import type { Cluster } from '../member/cluster.ts'
import { DiagnosisOracle } from './diagnosis-oracle.ts'
import { commitsOffsets, isMqtt, NO_LIMITS, subjectsOf } from './diagnosis-plan.ts'
import { DiagnosisRun } from './diagnosis-run.ts'

/** The ages from which a message counts as waiting and as stalled, and the times for which a consumer and a refusal stay listed. */
const [WAITING_MS, STALLED_MS, LINGER_MS, REFUSAL_MS] = [3_000, 30_000, 30_000, 60_000]
/** A request takes effect within this time, which includes a message's delay of 1 s. */
const EFFECT_MS = 2_500
/** "Over 10 seconds, deliveries exceed the rate by at most 10%" (docs/using/consuming.md). */
const RATE = { perSecond: 1, periodMs: 10_000, countMax: 11 }
const MESSAGE_COUNT = 20
const firstOf = ([first]: readonly unknown[]): unknown => first
/** One message group, a delay of 1 s, and transactions that commit at once. */
const FIRST_CHOICES: Prng = stub({ pick: firstOf, below: () => 0, chance: () => false })

export async function runDiagnosisScript(cluster: Cluster): Promise<void> {
  const run = new DiagnosisRun(cluster)
  const subjects = subjectsOf(cluster.settings)
  const limits = { deliveryRateMax: RATE.perSecond, inFlightMax: 1 }
  const free = subjects.map((one) => new Reader(cluster, run, { ...one, limits: NO_LIMITS }))
  const limited = subjects
    .filter(({ protocol }) => !isMqtt(protocol))
    .map(
      (one) => new Reader(cluster, run, { ...one, name: `x-${one.name}`, topic: `x-${one.topic}`, limits }),
    )
  await run.start([...free, ...limited])
  await Promise.all([
    ...free.map((one) => one.stallAndLeave()),
    ...limited.map((one) => one.outlastRefusal()),
  ])
  const transfer = cluster.sleep(RATE.periodMs).then(() => run.disturb('transfer', run.prng))
  await Promise.all(limited.map((one) => one.drainAfterPause(transfer.then(() => cluster.sleep(5_000)))))
  // The answers during a partition have warnings.
  const healed = run.disturb('partition', stub({ pick: firstOf, below: () => 10_000 }))
  await Promise.all([healed, ...free.map((one) => run.ask(one, run.prng))])
}

/** A subject that acts out the script, under the judgement of the oracle. */
class Reader extends DiagnosisOracle {
  readonly #cluster: Cluster
  readonly #run: DiagnosisRun
  readonly #deliveriesMs: number[] = []

  constructor(cluster: Cluster, run: DiagnosisRun, subject: DiagnosisOracle['subject']) {
    super(subject, (name) => cluster.tally.add(`reached: ${name}`))
    this.#cluster = cluster
    this.#run = run
  }

  override delivered(keys: readonly string[]): () => () => void {
    this.#deliveriesMs.push(...keys.map(() => this.#cluster.nowMs))
    return super.delivered(keys)
  }

  /** A consumer holds its first batch in silence, finishes it and exits. A device acknowledges at once. */
  async stallAndLeave(): Promise<void> {
    const [cluster, run, { protocol, topic, type }] = [this.#cluster, this.#run, this.subject]
    const stop = Promise.withResolvers<void>()
    const consuming = run.consume(this, stop.promise, STALLED_MS + 2 * EFFECT_MS)
    if (type === 'DELAY')
      await run.producer.attempt(() => run.producer.client.send(topic, { body: 'not due', delayMs: 120_000 }))
    await this.#expect(cluster.nowMs + EFFECT_MS, ['no-consumer'])
    const sentMs = cluster.nowMs
    await run.produce(this, MESSAGE_COUNT, FIRST_CHOICES)
    if (!isMqtt(protocol)) {
      await this.#expect(sentMs + WAITING_MS - 1_000, ['slow', 'no-consumer'])
      const isWaiting = !commitsOffsets(protocol) && this.#deliveriesMs.length < MESSAGE_COUNT
      await this.#expect(sentMs + WAITING_MS + EFFECT_MS, isWaiting ? ['none'] : [])
      await this.#expect(sentMs + STALLED_MS - 1_000, ['held', 'uneven'])
    }
    await this.#expect(sentMs + STALLED_MS + EFFECT_MS, isMqtt(protocol) ? ['slow'] : ['none'])
    stop.resolve()
    await consuming
    const exitMs = cluster.nowMs
    await run.produce(this, 1, FIRST_CHOICES)
    const lag = await this.#expect(exitMs + EFFECT_MS, [])
    assert(this.isSettled(lag), 'the lag follows sends and acknowledgements', { ...this.subject, lag })
    await this.#expect(exitMs + LINGER_MS + EFFECT_MS, [], 'no-consumer')
  }

  /** A pause refuses a consumer, which exits. */
  async outlastRefusal(): Promise<void> {
    const [cluster, run] = [this.#cluster, this.#run]
    await run.produce(this, MESSAGE_COUNT, FIRST_CHOICES)
    await run.ask(this, run.prng)
    await run.pause(this, () => run.consume(this, cluster.sleep(EFFECT_MS), 0))
    await this.#expect(cluster.nowMs + REFUSAL_MS + EFFECT_MS, ['refused'], 'no-consumer')
  }

  /** A consumer starts during a pause, and then reads at the group's rate until `stop`. */
  async drainAfterPause(stop: Promise<void>): Promise<void> {
    const [cluster, run, times] = [this.#cluster, this.#run, this.#deliveriesMs]
    let consuming = stop
    await run.pause(this, async () => {
      consuming = run.consume(this, stop, 0)
      await this.#expect(cluster.nowMs + EFFECT_MS, ['no-consumer'], 'paused')
    })
    // The broker keeps no record of a refused AMQP link.
    if (this.subject.protocol !== 'amqp') await this.#expect(cluster.nowMs, ['no-consumer'])
    await this.#expect(cluster.nowMs + RATE.periodMs / 2, ['no-consumer'])
    assert(times.length > 0, 'a limited group makes progress', this.subject)
    await consuming
    const count = Math.max(
      ...times.map((end) => times.filter((ms) => ms <= end && ms > end - RATE.periodMs).length),
    )
    assert(count <= RATE.countMax, 'deliveries stay within the rate', { ...this.subject, times })
    if (count >= RATE.countMax - 2) cluster.tally.add('reached: delivery rate used up')
  }

  /** Asks at `atMs`, and returns the lag. A consumer that must not be called absent must be listed, unless it is refused. */
  async #expect(atMs: number, excluded: readonly Cause[], required?: Cause): Promise<number> {
    await this.#cluster.sleep(Math.max(0, atMs - this.#cluster.nowMs))
    const { diagnosis, clientCount } = await this.#run.ask(this, this.#run.prng)
    const facts = { ...this.subject, atMs, excluded, required, diagnosis }
    assert(diagnosis?.warnings.length === 0, 'a healthy group knows the answer', facts)
    const causes = diagnosis.findings.map(({ cause }) => cause)
    assert(!causes.some((cause) => excluded.includes(cause)), 'a cause is named only in its time', facts)
    assert(required === undefined || causes.includes(required), 'a cause is named in time', facts)
    if (excluded.includes('no-consumer') && this.subject.limits === NO_LIMITS)
      assert(clientCount !== 0, 'a new consumer is listed in time', facts)
    return diagnosis.lag
  }
}
