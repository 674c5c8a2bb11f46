/** Kept messages across an upgrade from the last release, which is compiled from the git history. */
import { expect, onTestFinished, test } from 'vitest'
import { call, query } from '../../../harness/clients/classic-calls.ts'
import type { Member } from '../../../harness/member.ts'
import { LAST_RELEASE } from '../../../harness/releases.ts'
import { queueGroupName } from '../../../src/base/amqp/names.ts'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { HOUR_MS } from '../../../src/base/units.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { RequestCode } from '../../../src/frontends/classic/codes.ts'
import { decodeRecord } from '../../frontends/classic/message/classic-messages.ts'
import { durableTopic } from '../../support/clients/amqp-application.ts'
import { AgingGroup, numbered } from '../integration/storage/aging-group.ts'
import { levelBecomes } from './rolling-upgrade.ts'

const LONG_RETENTION_MS = 90 * 24 * HOUR_MS
const TEXTS = numbered('kept', 20)
/** How many of the messages a reader has taken before the upgrade. */
const TAKEN = 5
const REST = TEXTS.slice(TAKEN)
const CLASSIC_PLACE = { consumerGroup: 'classic', topic: 'pulled', queueId: 0 }

test('a group loses no kept message in a rolling upgrade, while retention runs under each leader', async () => {
  const aging = await AgingGroup.start({ count: 3, release: LAST_RELEASE })
  onTestFinished(() => aging.close())
  const [first, second, third] = aging.group.members as [Member, Member, Member]
  await keepEveryKind(aging)
  await aging.turnLogOver()
  // The messages in flight and the parked ones have outlived their segments.
  expect([await aging.storedCount('jobs'), await aging.storedCount('payments')]).toEqual([
    TEXTS.length,
    TEXTS.length,
  ])

  await aging.upgrade(first)
  await aging.lead(first)
  await aging.turnLogOver()
  await aging.upgrade(second)
  await aging.lead(third)
  await aging.turnLogOver()
  await aging.group.sameDigest()
  await levelBecomes(aging, LAST_RELEASE.level)
  await aging.upgrade(third)
  await levelBecomes(aging, NEWEST_LEVEL)
  await aging.turnLogOver()

  const jobsGroup = queueGroupName('jobs')
  await aging.admin.call('ResetOffsets', { group: jobsGroup, topic: 'jobs', to: 'earliest' })
  await aging.admin.call('ResetOffsets', { group: 'accounts', topic: 'payments', to: 'earliest' })
  await aging.admin.call('ResetOffsets', { group: 'auditors', topic: 'audit', to: 'earliest' })
  await aging.admin.call('RedriveDeadLetters', { group: 'shipping', max: TEXTS.length })
  expect({
    longRetention: await aging.drain('audit', 'auditors', TEXTS.length),
    withoutGroups: await aging.drain('inbox', 'first', TEXTS.length),
    slowGroup: await aging.drain('orders', 'slow', REST.length),
    jmsQueue: await aging.prefetchJms({ address: 'jobs' }, TEXTS.length),
    durableSubscription: await aging.prefetchJms(durableTopic('news'), TEXTS.length),
    parked: await aging.drain('payments', 'accounts', TEXTS.length),
    deadLetters: await aging.drain('parcels', 'shipping', TEXTS.length),
    classicGroup: await pullClassic(aging, REST.length),
  }).toEqual({
    longRetention: TEXTS,
    withoutGroups: TEXTS,
    slowGroup: REST,
    jmsQueue: TEXTS,
    durableSubscription: TEXTS,
    parked: TEXTS,
    deadLetters: TEXTS,
    classicGroup: REST,
  })
  await aging.group.sameDigest()
})

async function keepEveryKind(aging: AgingGroup): Promise<void> {
  const { admin } = aging
  await admin.createTopic('audit', 1)
  await admin.call('UpdateTopic', { name: 'audit', retentionMs: LONG_RETENTION_MS })
  await aging.send('audit', TEXTS)
  await aging.consume('audit', 'auditors', TEXTS.length)

  for (const name of ['inbox', 'orders', 'parcels', 'pulled']) {
    await admin.createTopic(name, 1)
    await admin.call('UpdateTopic', { name, keepUnconsumed: true })
    // An older message that is gone makes the minimum offset differ from the start of the queue.
    if (name === 'inbox') {
      await aging.send(name, ['purged'])
      await aging.cli('topic', 'purge', name, '--yes')
    }
    await aging.send(name, TEXTS)
  }
  await aging.consume('orders', 'fast', TEXTS.length)
  await aging.consume('orders', 'slow', TAKEN)
  await aging.deadLetter('parcels', 'shipping', TEXTS.length)
  await query(aging.leader.endpoint, {
    code: RequestCode.UPDATE_CONSUMER_OFFSET,
    fields: { ...CLASSIC_PLACE, commitOffset: TAKEN },
  })

  await admin.createTopic('payments', 2, TOPIC_TYPES.FIFO)
  await admin.call('UpdateTopic', { name: 'payments', keepUnconsumed: true })
  await admin.call('CreateGroup', { name: 'accounts', fifo: true })
  await aging.send('payments', TEXTS, { messageGroup: 'account-1' })
  await aging.park('payments', 'accounts')

  await aging.cli('amqp', 'queue', 'create', 'jobs')
  await aging.sendJms('jobs', TEXTS)
  expect(await aging.prefetchJms({ address: 'jobs' }, TEXTS.length)).toEqual(TEXTS)
  await aging.cli('amqp', 'topic', 'create', 'news')
  await aging.prefetchJms(durableTopic('news'), 0)
  await aging.sendJms('news', TEXTS)
  expect(await aging.prefetchJms(durableTopic('news'), TAKEN)).toHaveLength(TAKEN)
}

/** Pulls up to `count` messages from the offset that the classic group has stored. */
async function pullClassic({ leader }: AgingGroup, count: number): Promise<string[]> {
  const stored = await call(leader.endpoint, {
    code: RequestCode.QUERY_CONSUMER_OFFSET,
    fields: CLASSIC_PLACE,
  })
  const options = { sysFlag: 4, commitOffset: 0, suspendTimeoutMillis: 0, subscription: '*', subVersion: 0 }
  const texts: string[] = []
  while (texts.length < count) {
    const queueOffset = Number(stored.fields['offset']) + texts.length
    const { code, body } = await call(leader.endpoint, {
      code: RequestCode.PULL_MESSAGE,
      fields: { ...CLASSIC_PLACE, ...options, queueOffset, maxMsgNums: 1 },
    })
    if (code !== 0) break
    texts.push(decodeRecord(body).body.toString())
  }
  return texts
}
