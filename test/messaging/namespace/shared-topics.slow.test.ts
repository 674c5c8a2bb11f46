import { expect, onTestFinished, test, vi } from 'vitest'
import { isolationSetting, TOPIC_OWNER_KEY } from '../../../src/base/attributes/settings.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { onDefect } from '../../../src/base/health/defects.ts'
import { SETTING_CHANGES_MAX, SETTINGS_MAX } from '../../../src/base/limits.ts'
import { Prng } from '../../../src/base/prng.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { TopicOwners } from '../../../src/broker/settings/topic-owners.ts'
import { SharedTopics } from '../../../src/messaging/namespace/shared-topics.ts'
import { Tasks } from '../../../src/messaging/tasks.ts'
import { requestKey, SimBroker } from '../../support/simulated/sim-broker.ts'

const namespaces = { isolate: false }

async function start(...topics: string[]): Promise<SimBroker> {
  const sim = await SimBroker.start({ namespaces })
  for (const topic of topics) await sim.finish(sim.admin.createTopic(topic, 1, 1))
  return sim
}

/** Asks as a member of `ownGroup`. A group without a broker is of an earlier release. */
function clusterOf(sims: Record<string, SimBroker | undefined>, down = new Set<string>()) {
  const names = Object.keys(sims)
  const owners = new Map(
    names.map((name) => [
      name,
      sims[name] && new TopicOwners({ view: sims[name].broker.machine, log: sims[name].broker.log }),
    ]),
  )
  const toLeader = async (_, { topic, asker }, { group }) => {
    if (sims[group] === undefined) throw new BrokerError('NOT_IMPLEMENTED', 'unknown call')
    return sims[group].finish(owners.get(group).claim(topic, asker))
  }
  const cached = (topic: string) => ({
    shards: names
      .filter((name) => !sims[name] || sims[name].broker.machine.topic(topic))
      .map((group) => ({ group })),
  })
  return (ownGroup: string) => {
    const links = {
      ownGroup,
      directory: { groups: new Set(names) },
      isAvailable: (group: string) => !down.has(group),
      calls: { toLeader },
    }
    const { broker, clock, logger } = sims[ownGroup]
    const shared = new SharedTopics(broker.machine, clock, { links, routes: { cached } }, new Tasks(logger))
    return (namespace: string, topic = 't') =>
      Promise.try(() => shared.admit(namespace, topic)).then(
        () => 'admitted',
        ({ code }) => code,
      )
  }
}

test('the first namespace keeps its topic through a restart, until the topic is deleted', async () => {
  let a = await start('t', 'u')
  let admit = clusterOf({ a })('a')
  expect(await Promise.all([admit('live'), admit('staging'), admit('staging', 'u')])).toEqual([
    'admitted',
    'FORBIDDEN',
    'admitted',
  ])
  expect(a.broker.machine.settings()).toEqual([])
  a.crash(new Prng(1))
  a = await SimBroker.start({ after: a, namespaces })
  admit = clusterOf({ a })('a')
  expect([await admit('staging'), await admit('live')]).toEqual(['FORBIDDEN', 'admitted'])
  await a.finish(a.admin.deleteTopic('t'))
  await a.finish(a.admin.createTopic('t', 1, 1))
  expect([await admit('staging'), await admit('live')]).toEqual(['admitted', 'FORBIDDEN'])
})

test('setting the key again frees the topics for another namespace', async () => {
  const a = await start('t')
  const admit = clusterOf({ a })('a')
  await admit('staging')
  await a.finish(new SettingsOperations(a.broker).change(requestKey(), [isolationSetting(false)], false))
  expect([await admit('live'), await admit('staging')]).toEqual(['admitted', 'FORBIDDEN'])
})

test('two namespaces that enter through different broker groups get one winner, beside a group of 1.2.0', async () => {
  const at = clusterOf({ a: await start('t'), b: await start('t'), c: await start(), old: undefined })
  expect(await Promise.all([at('b')('live'), at('a')('staging')])).toEqual(
    expect.arrayContaining(['admitted', 'FORBIDDEN']),
  )
  expect([await at('c')('third'), await at('b')('third')]).toEqual(['FORBIDDEN', 'FORBIDDEN'])
})

test('a topic gets its owner even if the settings are full, and owners take no place of a setting', async () => {
  const a = await start('t', 'u')
  const admit = clusterOf({ a })('a')
  await admit('live', 'u')
  for (let first = 0; first < SETTINGS_MAX; first += SETTING_CHANGES_MAX) {
    const quotas = Array.from({ length: SETTING_CHANGES_MAX }, (_, at) => ({
      scope: 'namespace',
      name: `n${first + at}`,
      key: 'quota.messagesPerSecond',
      value: 1,
    }))
    // The group has recorded its isolation.
    await a.finish(new SettingsOperations(a.broker).change(requestKey(), quotas.slice(first ? 0 : 1), true))
  }
  expect([await admit('live'), await admit('staging')]).toEqual(['admitted', 'FORBIDDEN'])
})

test('the first namespace of a re-created topic keeps it, also if it used the deleted one', async () => {
  const a = await start('t')
  const admit = clusterOf({ a })('a')
  await admit('live')
  await a.finish(a.admin.deleteTopic('t'))
  await a.finish(a.admin.createTopic('t', 1, 1))
  expect([await admit('live'), await admit('staging')]).toEqual(['admitted', 'FORBIDDEN'])
})

test('a refused namespace does not take a topic in the broker group that it was extended to', async () => {
  const [a, b] = [await start(), await start('t')]
  const at = clusterOf({ a, b })
  await at('b')('live')
  await a.finish(a.admin.createTopic('t', 1, 1))
  const admit = at('a')
  expect([await admit('staging'), await admit('staging'), await admit('live')]).toEqual([
    'FORBIDDEN',
    'FORBIDDEN',
    'admitted',
  ])
})

test('a running namespace keeps a topic that moves to another broker group', async () => {
  const [a, b] = [await start(), await start('t')]
  const at = clusterOf({ a, b })
  await at('b')('live')
  await a.finish(a.admin.createTopic('t', 1, 1))
  await at('b')('live')
  await expect.poll(() => a.broker.machine.setting('topic', 't', TOPIC_OWNER_KEY)).toBeDefined()
  await b.finish(b.admin.deleteTopic('t'))
  expect([await at('a')('staging'), await at('a')('live')]).toEqual(['FORBIDDEN', 'admitted'])
})

test("a defect in the repeat of an owner's claim is reported, and rejects no promise unhandled", async () => {
  const at = clusterOf({ a: await start('t'), b: await start('t') })
  await at('a')('live')
  const [defect, listener] = [new TypeError('a defect'), vi.fn()]
  onTestFinished(onDefect(listener))
  using _claim = vi.spyOn(TopicOwners.prototype, 'claim').mockRejectedValue(defect)
  expect(await at('b')('live')).toBe('admitted')
  await expect.poll(() => listener.mock.calls).toEqual([[defect, {}]])
})

test('a namespace does not take a topic while the broker group that knows its owner is down', async () => {
  const [a, b, down] = [await start(), await start('t'), new Set<string>()]
  const at = clusterOf({ a, b }, down)
  await at('b')('live')
  await a.finish(a.admin.createTopic('t', 1, 1))
  down.add('b')
  await at('a')('staging')
  down.clear()
  expect([await at('a')('staging'), await at('a')('live')]).toEqual(['FORBIDDEN', 'admitted'])
})

test("RocketMQ's trace topic is common to all namespaces", async () => {
  const admit = clusterOf({ a: await start('RMQ_SYS_TRACE_TOPIC') })('a')
  for (const namespace of ['live', 'staging'])
    expect(await admit(namespace, 'RMQ_SYS_TRACE_TOPIC')).toBe('admitted')
})
