/**
 * Sends to a topic that the fault `purge` empties. A consumer group without a start policy is created before each purge,
 * and receives for the first time just before the next one, so its backlog has lived through the faults in between.
 */
import { BrokerError, messageOf } from '../../src/base/errors.ts'
import { checkPurges } from '../checkers/purges.ts'
import { createGroup, createTopic, purgeTopic } from '../clients/admin.ts'
import { newMessageId } from '../clients/light.ts'
import type { HistoryEvent } from '../history.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { Consumers } from './consumers.ts'
import { describeCases } from './judges.ts'
import { Workers } from './workers.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from './workload.ts'

const TOPIC = ownName('purged')
const QUEUES = 4
const SENDERS = 4
const RECEIVERS = 2
const BATCH = 32

export const PURGE: Workload = {
  name: 'purge',
  about:
    'groups first read a topic long after its purge; enables the faults that purge, compact and fill disks',
  fillsLog: true,
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    const address = setting.addresses[0] ?? ''
    await createTopic(address, TOPIC, 1, QUEUES)
    await createGroup(address, groupName(0))
    return new PurgeRun(setting)
  },
}

class PurgeRun implements RunningWorkload {
  readonly #workers: Workers
  #round = 0
  /** The acknowledged sends that began after the last purge. A purge replaces the list. */
  #owed: string[] = []
  #isComplete = true

  constructor(setting: WorkloadSetting) {
    this.#workers = new Workers(setting)
    const clients = Array.from({ length: SENDERS }, (_, n) => this.#workers.light(n))
    this.#workers.sends(SENDERS, setting.rate, async (n, process, round) => {
      const [owed, message] = [this.#owed, { key: `s${n}-${round}`, messageId: newMessageId() }]
      const answer = await this.#workers.withRetries(process, { f: 'send', key: message.key }, async () => {
        await clients[n]?.send(TOPIC, message)
        return {}
      })
      if (!(answer instanceof BrokerError)) owed.push(message.key)
    })
  }

  async preparePurge(): Promise<() => Promise<void>> {
    const { history, addresses } = this.#workers.setting
    await createGroup(addresses[0] ?? '', groupName(this.#round + 1))
    const { number } = this.#workers.process()
    const ref = history.invoke(number, { f: 'purge' })
    await this.drain()
    this.#round++
    return async () => {
      try {
        await purgeTopic(addresses, TOPIC)
        history.ok(number, ref)
      } catch (error) {
        history.info(number, ref, messageOf(error))
        throw error
      } finally {
        this.#owed = []
      }
    }
  }

  stopSending(): Promise<void> {
    return this.#workers.stopSending()
  }

  async drain(): Promise<void> {
    const workers = new Workers(this.#workers.setting)
    const consumers = new Consumers(workers, {
      topic: TOPIC,
      group: groupName(this.#round),
      count: RECEIVERS,
      batch: BATCH,
    })
    for (const key of this.#owed.splice(0)) consumers.expect(key)
    if (!(await workers.drain(() => consumers.missing))) this.#isComplete = false
    await workers.end()
  }

  end(): Promise<void> {
    return this.#workers.end()
  }

  judge(events: readonly HistoryEvent[]): readonly Judgement[] {
    const judge = PURGE.name
    const { lost, resurrected, owed, purges } = checkPurges(events)
    const isRead = this.#isComplete && this.#owed.length === 0
    const details = [
      ...describeCases('acknowledged messages lost or skipped outside a purge', isRead ? lost : []),
      ...describeCases('messages delivered after their purge', resurrected),
    ]
    if (details.length > 0) return [{ judge, verdict: false, details }]
    if (!isRead || owed === 0)
      return [{ judge, verdict: 'unknown', details: ['the topic was empty or not read to its end'] }]
    return [
      { judge, verdict: true, details: [`all ${owed} messages outside ${purges} purges were delivered`] },
    ]
  }
}

function groupName(round: number): string {
  return ownName(`purge-readers-${round}`)
}
