/** A ledger: appends with and without an idempotency key, compare-and-append, and reads to the end at every member. */
import { securityOf } from '../../harness/clients/security.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { openClient } from '../../src/rpc/client.ts'
import { WhenFull } from '../../src/rpc/generated/dledger-enums.ts'
import type { LedgerCalls } from '../../src/rpc/generated/ledger-types.ts'
import { checkLog } from '../checkers/log.ts'
import { FailoverClient } from '../clients/failover.ts'
import type { SeenMessage } from '../history.ts'
import type { HistoryEvent } from '../history.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { Workers } from './workers.ts'
import { judgeLog } from './judges.ts'
import { LogReader } from './log-reader.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from './workload.ts'

const SERVICE = 'dledger.v1.Ledger'
const LEDGER = ownName('ledger')
const CALL_MS = 2_000
const CREATE_MS = 15_000
const APPENDERS = 6
const SHARE = 0.2
const READERS = 3
const ACKNOWLEDGED_MIN = 50

export const LEDGER_WORKLOAD: Workload = {
  name: 'ledger',
  about: 'appends, compare-and-append and reads of a ledger at every member',
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    const address = setting.addresses[0] ?? ''
    await using client = openClient<LedgerCalls>({ service: SERVICE, address, ...securityOf(address) })
    const retention = { entriesMax: 0, bytesMax: 0, ageMsMax: 0, whenFull: WhenFull.WHEN_FULL_REFUSE }
    await client.call('CreateLedger', { name: LEDGER, retention }, { timeoutMs: CREATE_MS })
    return new LedgerRun(setting)
  },
}

type Client = FailoverClient<LedgerCalls>

class LedgerRun implements RunningWorkload {
  readonly #workers: Workers
  readonly #readers: LogReader[]
  /** The highest index acknowledged to any client, which compare-and-append expects. */
  #last = 0
  #drained = false

  constructor(setting: WorkloadSetting) {
    const workers = new Workers(setting)
    this.#workers = workers
    const client = (n: number): Client =>
      workers.owned(new FailoverClient<LedgerCalls>(SERVICE, setting.addresses, n, CALL_MS))
    this.#readers = Array.from({ length: READERS }, (_, n) => {
      const reading = client(n)
      return new LogReader(workers, {
        first: 1,
        operation: (from) => ({ f: 'scan', from }),
        read: (from) => this.#read(reading, from),
      })
    })
    const appenders = Array.from({ length: APPENDERS }, (_, n) => client(n))
    workers.sends(APPENDERS, setting.rate * SHARE, async (n, process, round) => {
      const key = `a${n}-${round}`
      const appender = appenders[n]
      if (appender === undefined) return
      const expected = round % 3 === 1 ? this.#last : undefined
      const operation = { f: 'append', key, ...(expected === undefined ? {} : { expected }) } as const
      // Only an append with a key may be retried.
      const answer =
        round % 3 === 0
          ? await workers.withRetries(process, operation, () => this.#append(appender, key, undefined, key))
          : await workers.once(process, operation, () => this.#append(appender, key, expected, ''))
      if (answer instanceof BrokerError) return
      this.#last = Math.max(this.#last, answer.value)
      for (const reader of this.#readers) reader.expect(answer.value)
    })
  }

  async #append(
    client: Client,
    body: string,
    expected: number | undefined,
    idempotencyKey: string,
  ): Promise<{ readonly value: number }> {
    const condition = expected === undefined ? {} : { expectedLastIndex: expected }
    const request = { ledger: LEDGER, entries: [Buffer.from(body)], idempotencyKey, ...condition }
    const { firstIndex } = await client.call('Append', request)
    return { value: firstIndex }
  }

  async #read(client: Client, fromIndex: number): Promise<readonly SeenMessage[]> {
    const answers = await client.collect('Read', { ledger: LEDGER, fromIndex, follow: false, stale: false })
    return answers.flatMap(({ entries }) =>
      entries.map(({ index, body }) => ({ key: Buffer.from(body).toString(), attempt: 0, at: index })),
    )
  }

  stopSending(): Promise<void> {
    return this.#workers.stopSending()
  }

  async drain(): Promise<void> {
    this.#drained = await this.#workers.drain(() =>
      this.#readers.reduce((sum, { missing }) => sum + missing, 0),
    )
  }

  end(): Promise<void> {
    return this.#workers.end()
  }

  judge(events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[] {
    const readToEnd = this.#drained
    const found = checkLog(events, { first: 1, readToEnd })
    const rules = { acknowledgedMin: ACKNOWLEDGED_MIN, readToEnd, wasBusy }
    return [judgeLog('ledger', found, rules)]
  }
}
