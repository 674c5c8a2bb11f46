/** The explorer's administrative and ledger operations, with their weights. */
import { defaultsAboveLevel } from '../../../../src/base/attributes/attribute.ts'
import { GROUP_TAGGED_OPTIONS } from '../../../../src/base/attributes/group.ts'
import { type ChangeRequest, commandOf } from '../../../../src/admin/access/access-changes.ts'
import { SENDS_CLOSED_KEY, type SettingChange } from '../../../../src/base/attributes/settings.ts'
import type { KnownGroup } from '../../../../src/base/cluster/broker-groups.ts'
import { utf8 } from '../../../../src/base/bytes.ts'
import type { PolicyUpdate } from '../../../../src/broker/catalog/policy-update.ts'
import { inspectGroup } from '../../../../src/health/diagnosis/inspect-group.ts'
import { releaseMessage } from '../../../../src/broker/consume/settle/release-message.ts'
import { skipMessage } from '../../../../src/broker/consume/settle/skip-message.ts'
import { declareSubscription } from '../../../../src/broker/subscription/declare-subscription.ts'
import { ForwardAdmin } from '../../../../src/broker/forward/forward-admin.ts'
import {
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
  MESSAGE_TYPE_TRANSACTION,
  TOPIC_TYPE_MIXED,
} from '../../../../src/broker/machine/catalog/topics.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { encodeAppendBody } from '../../../../src/broker/machine/ledger/append-codec.ts'
import type { LedgerCommand } from '../../../../src/broker/machine/ledger/commands.ts'
import { SettingsOperations } from '../../../../src/broker/settings/settings-operations.ts'
import type { Service } from '../member/member.ts'
import { ABSENT_GROUP } from './catalog.ts'
import type { Operation, Scratch } from '../member/scratch.ts'
import { LOG_SHAPE } from '../settings.ts'
import { withdrawCopy } from '../../../../src/broker/catalog/unused-copies.ts'

const OWN_GROUP = 'simulated'
/** One of the explorers' names, so that wildcard groups meet every other operation. */
const WILDCARD_GROUP = 'g2'
const BROKER_GROUPS = [ABSENT_GROUP, OWN_GROUP]
const TOPIC_TYPES = [
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_TRANSACTION,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_PRIORITY,
  TOPIC_TYPE_MIXED,
]
/** 0 leaves the permission unchanged, and 4 is READ_WRITE. */
const PERMISSIONS = [0, 0, 1, 2, 3, 4, 4, 4, 4]
const DRAINING_MS = 1000

export const ADMIN_OPERATIONS: Readonly<Record<string, readonly [weight: number, Operation]>> = {
  createTopic: [
    5,
    ({ admin }, scratch) => {
      const type = scratch.prng.pick(TOPIC_TYPES)
      if (type !== MESSAGE_TYPE_LITE)
        return admin.createTopic(scratch.anyTopic(), type, scratch.prng.below(3, 1))
      return admin.createTopic(scratch.anyTopic(), type, 0, scratch.prng.pick([0, 60_000]))
    },
  ],
  updateTopic: [
    1,
    ({ admin }, scratch) => {
      const { prng } = scratch
      const change = {
        queueCount: prng.below(4),
        permission: prng.pick(PERMISSIONS),
        retentionMs: prng.pick([0, 0, 5000, 60_000, 90_000]),
        ...(prng.chance(0.4) && { keepUnconsumed: prng.chance(0.7) }),
        ...(prng.chance(0.4) && { writeQueueCount: prng.below(3), readQueueCount: prng.below(3) }),
        ...(prng.chance(0.3) && { messageType: prng.pick(TOPIC_TYPES) }),
      }
      return admin.updateTopic({ name: scratch.anyTopic(), ...change })
    },
  ],
  createDestination: [
    1,
    ({ admin }, scratch) =>
      admin.createTopic(scratch.anyTopic(), TOPIC_TYPE_MIXED, 1, 0, scratch.prng.below(3, 1)),
  ],
  updateDestination: [
    1,
    ({ admin }, scratch) =>
      admin.updateTopic({
        name: scratch.anyTopic(),
        destination: scratch.prng.below(3),
        jmsPriority: scratch.prng.chance(0.3),
      }),
  ],
  withdrawCopy: [
    1,
    ({ broker }, scratch) =>
      withdrawCopy(broker.machine, broker.log, { topic: scratch.anyTopic(), dryRun: false }),
  ],
  setQueueMapping: [
    1,
    ({ broker }, scratch) => {
      const logicalIds = [5, 3, 1, 0].slice(0, scratch.prng.below(5))
      return broker.classic.setQueueMapping(scratch.anyTopic(), { epoch: 1, totalQueues: 6, logicalIds })
    },
  ],
  deleteTopic: [1, ({ admin }, scratch) => admin.deleteTopic(scratch.anyTopic())],
  purgeTopic: [2, ({ broker }, scratch) => broker.retention.purge.run(scratch.anyTopic())],
  compact: [1, compact],
  createGroup: [
    2,
    ({ admin, broker }, scratch) => {
      const start = scratch.prng.pick(['default', 'earliest', 'latest', 'time'])
      const name = scratch.group()
      return admin.createGroup({
        name,
        liteWildcard: name === WILDCARD_GROUP,
        start,
        startTimeMs: broker.now() - 10_000,
        ...policyOf(scratch, broker.machine.level),
      })
    },
  ],
  updateGroup: [
    1,
    ({ admin, broker }, scratch) =>
      admin.updateGroup({ name: scratch.group(), ...policyOf(scratch, broker.machine.level) }),
  ],
  deleteGroup: [1, ({ admin }, scratch) => admin.deleteGroup(scratch.group())],
  declareSubscription: [
    2,
    ({ broker }, scratch) => {
      const start = scratch.prng.pick(['default', 'earliest', 'latest', 'time'])
      const startTimeMs = start === 'time' ? broker.now() - scratch.prng.below(30_000) : 0
      const names = { group: scratch.group(), topic: scratch.anyTopic(), user: '' }
      return declareSubscription(broker, { ...names, start, startTimeMs, mayCreateGroup: true })
    },
  ],
  leaveTopic: [1, ({ admin }, scratch) => admin.leaveTopic(scratch.group(), scratch.anyTopic())],
  describe: [1, async ({ admin }, scratch) => [admin.listGroups(), admin.describeTopic(scratch.anyTopic())]],
  reset: [
    4,
    ({ broker }, scratch) => {
      const { prng } = scratch
      const to = prng.pick(['earliest', 'latest', 'time', 'offset'])
      const value = to === 'time' ? broker.now() - prng.below(30_000) : prng.below(20)
      const target = {
        group: scratch.group(),
        topic: scratch.anyTopic(),
        queueId: prng.pick([undefined, undefined, 0]),
      }
      return broker.offsetReset.reset({ requestKey: scratch.key(), ...target, to, value })
    },
  ],
  releaseOrSkip: [
    2,
    async ({ broker, admin }, scratch) => {
      const group = scratch.group()
      const { queues } = await inspectGroup(broker, admin, group)
      if (queues.length === 0) return false
      const place = queues.find(({ attempts }) => attempts > 0) ?? scratch.prng.pick(queues)
      if (place.isReleasable && place.heldMs > 0 && place.offset % 2 === 1)
        return releaseMessage(broker, { ...place, group })
      scratch.cluster.accounts.requests.addSkip(group, place)
      return skipMessage(broker, { ...place, group, deadLetter: scratch.prng.pick([true, false]) })
    },
  ],
  redrive: [
    2,
    async ({ broker: { deadLetters } }, scratch) => {
      const group = scratch.group()
      const until = await deadLetters.planRedrive(group, scratch.prng.pick([1, 100]))
      return deadLetters.redrive({ group, to: scratch.prng.pick(['', scratch.anyTopic()]), until })
    },
  ],
  redriveSelected: [
    3,
    async ({ broker: { deadLetters, log, machine } }, scratch) => {
      const group = scratch.group()
      const [queue = 0] = machine.topic(`%DLQ%${group}`)?.queues ?? []
      const { minOffset = 0, nextOffset = 0 } = machine.queue(queue) ?? {}
      if (minOffset === nextOffset) {
        const groupId = machine.group(group)?.id ?? 0
        return log.propose(encodeCommand({ type: 'redriveSelected', groupId, queue, items: [] }))
      }
      const letter = () => ({ queueId: 0, offset: minOffset + scratch.prng.below(nextOffset - minOffset) })
      const to = scratch.prng.pick(['', scratch.anyTopic()])
      return deadLetters.redriveSelected({ group, to, letters: [letter(), letter()] })
    },
  ],
  startForward: [
    2,
    ({ broker }, scratch) =>
      new ForwardAdmin(broker.machine, broker.log).start({
        from: scratch.anyTopic(),
        to: scratch.anyTopic(),
        start: scratch.prng.pick(['earliest', 'latest']),
      }),
  ],
  stopForward: [
    1,
    ({ broker }, scratch) =>
      new ForwardAdmin(broker.machine, broker.log).stop({
        from: scratch.anyTopic(),
        to: scratch.anyTopic(),
      }),
  ],

  changeUser: [
    3,
    // Several changes, because most need a user or a policy that an earlier one made.
    async ({ broker }, scratch) => {
      for (let n = 0; n < 8; n++) await broker.log.propose(encodeCommand(commandOf(userChange(scratch))))
    },
  ],
  changeSettings: [2, changeSettings],
  setNameValue: [
    1,
    async ({ broker }, scratch) => {
      const [key, value] = [scratch.anyTopic(), scratch.prng.pick([null, 'a:4', 'a:4;b:4'])]
      await broker.log.propose(
        encodeCommand({ type: 'setNameValue', request: scratch.key(), namespace: 'n', key, value }),
      )
    },
  ],
  changeBrokerGroup: [1, changeBrokerGroup],
  wipeWritePermission: [1, wipeWritePermission],
  setPlacement: [
    1,
    ({ broker }, scratch) => {
      const lists = [[OWN_GROUP], [OWN_GROUP], BROKER_GROUPS]
      const next = scratch.prng.pick([undefined, undefined, ...lists])
      const placement = { epoch: scratch.serial(), groups: scratch.prng.pick(lists), next }
      return broker.clusterChanges.setPlacement(scratch.anyTopic(), null, placement)
    },
  ],

  changeLedger: [
    1,
    ({ ledgerLeader }, scratch) =>
      ledgerLeader.run({ type: 'command', byteLength: 0, command: ledgerCommand(scratch) }, 0),
  ],
  append: [
    2,
    async ({ ledgerLeader }, scratch) => {
      const entry = utf8(scratch.text())
      const terms = { expectedLast: null, key: scratch.prng.pick([null, { hash: scratch.key(), crc: 0 }]) }
      const body = encodeAppendBody(terms, [0, entry.length], [entry], entry.length)
      return ledgerLeader.run({ type: 'append', ledger: ledgerOf(scratch), body, byteLength: body.size }, 0)
    },
  ],
}

/** Compacts one segment even without a gain. The bound keeps the copies from replacing retention. */
async function compact({ broker }: Service, { prng }: Scratch): Promise<void> {
  const { compaction } = broker.retention
  const request = { ignoreLagging: prng.chance(0.5) }
  const { floor } = await compaction.plan(request)
  if (broker.machine.movedBytes < LOG_SHAPE.segmentBytes)
    await compaction.step({ ...request, target: floor + 1 })
}

/** A shorter retention is only previewed, because the clients' checks rely on the configured one. */
async function changeSettings({ broker }: Service, scratch: Scratch): Promise<void> {
  const { prng } = scratch
  const settings = new SettingsOperations(broker)
  const group = { scope: 'group', name: '' } as const
  const quota = { key: 'quota.bytesPerSecond', value: prng.pick([undefined, 1 << 30]) }
  const change = prng.pick<SettingChange>([
    { ...group, key: 'retention.awayBytes', value: prng.pick([undefined, 0, LOG_SHAPE.segmentBytes]) },
    { ...group, key: 'transactions.checkIntervalMs', value: prng.pick([undefined, 4000]) },
    { ...group, key: 'remoting.routeGraceMs', value: prng.pick([0, 2000]) },
    { scope: 'topic', name: scratch.anyTopic(), ...quota },
    { scope: 'user', name: prng.pick(['alice', 'bob']), ...quota },
    { scope: 'namespace', name: 'n', ...quota },
  ])
  await settings.change(scratch.key(), [change], false)
  await settings.preview([{ ...group, key: 'retention.bytes', value: LOG_SHAPE.segmentBytes }])
}

function policyOf({ prng }: Scratch, level: number): PolicyUpdate {
  return {
    attemptsMax: prng.pick([0, 1, 2]),
    fifo: prng.chance(0.4),
    backoffDelaysMs: prng.pick([[], [1000, 5000]]),
    backoffInitialMs: 0,
    backoffMaxMs: 0,
    backoffMultiplier: 0,
    liteExclusive: prng.chance(0.2),
    liteResetOnTakeover: prng.chance(0.3),
    liteResetOnUnsubscribe: prng.chance(0.3),
    liteEventsMax: prng.pick([400, 10]),
    paused: prng.chance(0.1),
    retryQueueCount: prng.pick([1, 1, 3]),
    consumeFromMinDisabled: prng.chance(0.3),
    unordered: prng.chance(0.2),
    // The front ends refuse these during an upgrade.
    ...defaultsAboveLevel(GROUP_TAGGED_OPTIONS, level),
  }
}

function userChange(scratch: Scratch): ChangeRequest {
  const { prng } = scratch
  const name = prng.pick(['alice', 'bob'])
  const requestId = String(scratch.serial())
  const resource = prng.pick(['Topic:t0', 'Group:g*'])
  const [type, secretKey] = [prng.pick(['Normal', 'Normal', 'Super']), scratch.text()]
  const { credentials } = scratch.cluster
  if (!credentials.some((one) => one.accessKey === name && one.secretKey === secretKey))
    credentials.unshift({ accessKey: name, secretKey })
  const entry = {
    resource,
    actions: ['Pub', 'Sub'],
    sourceIps: prng.pick([[], ['10.0.0.0/8']]),
    decision: prng.pick(['Allow', 'Deny']),
  }
  const create = { change: 'createUser', requestId, name, type, secretKey, disabled: false } as const
  return prng.pick<ChangeRequest>([
    create,
    create,
    {
      change: 'updateUser',
      requestId,
      name,
      type,
      secretKey,
      graceMs: prng.pick([0, 3000]),
      retirePreviousSecret: false,
    },
    { change: 'deleteUser', requestId, name },
    { change: 'setPolicy', requestId, user: name, entries: [entry] },
    { change: 'deletePolicy', requestId, user: name, resources: [resource], decision: '' },
  ])
}

/** Adds, removes or drains a broker group. A drain is brief, because the local group rejects all sends during its own. */
async function changeBrokerGroup(
  { broker: { clusterChanges, machine, writePermission } }: Service,
  scratch: Scratch,
): Promise<void> {
  const { prng, cluster } = scratch
  if (cluster.settings.faults.has('secondGroup')) return
  const name = prng.pick(BROKER_GROUPS)
  const known = machine.brokerGroups.groups.get(name)
  const members = [{ id: 1, peer: `${scratch.text()}:1`, client: `${scratch.text()}:2` }]
  // A member that finds another cluster id in its own record takes itself for restored, and waits for a rejoin.
  const clusterId = name === OWN_GROUP ? cluster.record.clusterId : scratch.text()
  const group: KnownGroup = { name, clusterId, members, state: 'active' }
  if (known === undefined) {
    // A join records the own group in the same entry as the others.
    const own = machine.brokerGroups.own ?? { ...cluster.record, members }
    const recorded = name === OWN_GROUP ? [group] : [own, group]
    return void (await Promise.all(recorded.map((one) => clusterChanges.setGroup(one, OWN_GROUP))))
  }
  if (prng.chance(0.3)) return clusterChanges.forgetGroup(name)
  if (name === OWN_GROUP) await writePermission.beforeClosingGroup()
  cluster.spawn(endDrain(scratch, name))
  await clusterChanges.updateGroup(known, { state: 'draining', members })
}

async function endDrain({ cluster }: Scratch, name: string): Promise<void> {
  await cluster.sleep(DRAINING_MS)
  await cluster.retryOnLeader(async ({ broker }) => {
    const known = broker.machine.brokerGroups.groups.get(name)
    if (known !== undefined) await broker.clusterChanges.updateGroup(known, { state: 'active' })
  })
}

/** As brief as a drain. The change is proposed without an `await` after the timer starts, so it precedes its reversal. */
async function wipeWritePermission({ broker }: Service, scratch: Scratch): Promise<void> {
  await broker.writePermission.beforeClosingGroup()
  scratch.cluster.spawn(restoreWritePermission(scratch))
  const changes = [{ scope: 'group', name: '', key: SENDS_CLOSED_KEY, value: 1 }] as const
  await broker.log.propose(encodeCommand({ type: 'changeSettings', request: scratch.key(), changes }))
}

async function restoreWritePermission(scratch: Scratch): Promise<void> {
  await scratch.cluster.sleep(DRAINING_MS)
  await scratch.cluster.retryOnLeader(({ broker }) =>
    broker.writePermission.setGroupWritable(scratch.key(), true),
  )
}

function ledgerOf({ prng }: Scratch): string {
  return prng.pick(['l0', 'l1'])
}

function ledgerCommand(scratch: Scratch): LedgerCommand {
  const { prng } = scratch
  const name = ledgerOf(scratch)
  const retention = {
    entriesMax: 10,
    bytesMax: 4096,
    ageMsMax: prng.pick([0, 3000]),
    dropOldest: prng.chance(0.5),
  }
  return prng.pick<LedgerCommand>([
    { type: 'createLedger', name, retention },
    { type: 'createLedger', name, retention },
    { type: 'trimLedger', name, firstIndex: prng.below(4, 1) },
    { type: 'deleteLedger', name },
  ])
}
