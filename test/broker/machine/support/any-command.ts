/** Random commands of every kind, aimed at what exists in a machine, whether or not a leader would propose them. */
import { isJmsGroup } from '../../../../src/base/amqp/names.ts'
import type { LogPosition, Millis, QueueOffset } from '../../../../src/base/brand.ts'
import { utf8 } from '../../../../src/base/bytes.ts'
import { hash64 } from '../../../../src/base/encoding/hash64.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { COMMAND_HEADER_BYTES, encodeCommand } from '../../../../src/broker/machine/codec/command-encode.ts'
import type { Command, Reply } from '../../../../src/broker/machine/commands.ts'
import type { BrokerMachine } from '../../../../src/broker/machine/machine.ts'
import { anyAmqpCommand } from './amqp-commands.ts'
import { clientHash, requestKey, sendOf, storedMessage } from './messages.ts'
import { anyMqttCommand } from './mqtt-commands.ts'
import { SAMPLES } from './samples.ts'
import { Actor } from './steps.ts'

/** Texts that a lossy codec changes or merges: byte order marks and lone surrogates. */
const TEXTS = [
  'a',
  'z',
  '\uFEFF',
  '\uFEFFa',
  '\uFEFF\uFEFF',
  '\uFEFF\uFEFFa',
  'a\uD800',
  'a\uDC00',
  'a\uFFFD',
]
const GROUPS = ['g', 'h', 'i']
const TOPICS = ['a', 'b', 'lite', 'lite', 'lite2', '%RETRY%g', '%DLQ%h']

/** What the next command is aimed at. The queue is not always one of the topic. */
interface Target {
  readonly random: Prng
  readonly machine: BrokerMachine
  readonly request: Uint8Array
  readonly group: string
  readonly groupId: number
  readonly topic: string
  readonly topicId: number
  readonly queue: number
  readonly offset: QueueOffset
  readonly text: string
}

/** Draws commands, and remembers the receipts in their replies. */
export class AnyCommands {
  readonly #actor = new Actor('all')
  readonly #random: Prng
  #requests = 1 << 20

  constructor(random: Prng) {
    this.#random = random
  }

  next(machine: BrokerMachine): Command[] {
    const random = this.#random
    if (random.chance(0.35)) {
      return this.#actor.commandsOf({ laterMs: 0, commands: 2, seed: random.below(2 ** 30) }, machine)
    }
    if (random.chance(0.15)) return [anyMqttCommand(random, machine)]
    if (random.chance(0.2)) return [anyAmqpCommand(random, machine)]
    const target = this.#target(machine)
    if (machine.bulkOperation !== undefined && random.chance(0.4)) {
      return [{ type: 'bulkStep', operation: machine.bulkOperation, items: machine.bulkItems() }]
    }
    if (random.chance(0.6)) return random.pick(AIMED)(target)
    const sample = random.pick(SAMPLES)
    return sample.type === 'floor' ? [floor(target)] : [retargeted(sample, target)]
  }

  learn(commands: readonly Command[], replies: readonly Reply[]): void {
    const claims = commands.map((one) =>
      one.type === 'claimInOrder' ? { ...one, type: 'claim' as const, parts: [] } : one,
    )
    this.#actor.learn(claims, replies)
  }

  #target(machine: BrokerMachine): Target {
    const random = this.#random
    const topics = [...machine.topics()]
    const queuesOf = (id: number): number[] => [
      ...(machine.topicById(id)?.queues ?? []),
      ...Array.from(machine.liteTopics(id), ({ queue }) => queue),
    ]
    const topic = topics.length === 0 ? undefined : random.pick(topics)
    const topicId = topic?.id ?? 1
    const queues = random.chance(0.8) ? queuesOf(topicId) : topics.flatMap(({ id }) => queuesOf(id))
    if (random.chance(0.3)) queues.push(...machine.mqtt.byQueue.keys(), ...machine.amqp.byQueue.keys())
    const queue = queues.length === 0 ? 1 : random.pick(queues)
    const jmsGroups = Array.from(machine.groups(), ({ name }) => name).filter(isJmsGroup)
    const group = random.pick(jmsGroups.length > 0 && random.chance(0.2) ? jmsGroups : GROUPS)
    return {
      random,
      machine,
      request: requestKey(this.#requests++),
      group,
      groupId: machine.group(group)?.id ?? 1,
      topic: topic?.name ?? 'a',
      topicId,
      queue,
      offset: random.below((machine.queue(queue)?.nextOffset ?? 0) + 2) as QueueOffset,
      text: random.pick(TEXTS),
    }
  }
}

/** A sample with its references replaced, so that a new kind of command is drawn as soon as it has a sample. */
function retargeted(sample: Command, target: Target): Command {
  const { request, groupId, topicId, queue, offset, text, group, topic, random } = target
  const name = sample.type.endsWith('Topic')
    ? topic
    : /^(create|update|delete)Group$/.test(sample.type) && group
  const fields: Record<string, unknown> = {
    request,
    groupId,
    topicId,
    queue,
    offset,
    topic,
    minOffset: offset,
    clientId: text,
    expression: text,
    ...(name !== false && { name }),
    ...('to' in sample && { from: topicId, to: random.below(topicId + 2) }),
    ...(sample.type !== 'setBrokerGroup' && { group: sample.type === 'amqpBatch' ? groupId : group }),
    secret: `${text}secret-of-some-length`,
    queueId: random.below(2),
  }
  const replaced = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(replaced)
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
    return Object.fromEntries(Object.entries(value).map(([key, old]) => [key, fields[key] ?? replaced(old)]))
  }
  return replaced(sample) as Command
}

function floor({ random, machine }: Target): Command {
  const rising = (machine.floors.rising + random.below(2000)) as LogPosition
  return { type: 'floor', rising, position: machine.floors.rising }
}

function claimInOrder({ random, machine, request, groupId, topicId, queue }: Target): Command {
  const start = machine.consumer(groupId, queue)?.cursor ?? (0 as QueueOffset)
  const end = Math.max(start, Math.min(start + 4, machine.queue(queue)?.nextOffset ?? 0)) as QueueOffset
  const messages = Array.from({ length: end - start }, (_, at) => ({
    queue,
    offset: (start + at) as QueueOffset,
    // Pointers in a LITE topic have no order hash.
    orderHash: machine.topicById(topicId)?.messageType === 5 ? 0 : random.below(2),
    handedOut: random.chance(0.5),
  }))
  const head = { request, groupId, topicId, client: clientHash(1), invisibleMs: 5000 as Millis }
  return {
    type: 'claimInOrder',
    ...head,
    autoRenew: false,
    lanes: [],
    cursors: [{ queue, start, end }],
    messages,
  }
}

function syncLite({ random, machine, request, group, groupId }: Target): Command[] {
  const topicId = machine.topic('lite')?.id ?? 1
  const queues = Array.from(machine.liteTopics(topicId), ({ queue }) => queue).filter(() =>
    random.chance(0.6),
  )
  const action = random.pick(['add', 'add', 'remove', 'replace', 'leave'] as const)
  const start = random.pick([null, { from: 'min' }] as const)
  const client = clientHash(random.below(2))
  return [
    { type: 'contact', group, topicId, timeOffsets: [] },
    { type: 'syncLite', request, groupId, topicId, client, version: 0, queues, action, start },
  ]
}

/** Commands that a retargeted sample would seldom get accepted. */
const AIMED: readonly ((target: Target) => Command[])[] = [
  ({ random }) => {
    const name = random.pick(TOPICS)
    const messageType = name.startsWith('lite') ? 5 : random.pick([1, 2, 127])
    return [{ type: 'createTopic', name, messageType, queueCount: 1 + random.below(2) }]
  },
  ({ group }) => [
    { type: 'createGroup', name: group, start: { from: 'earliest' }, ...plainPolicy(1), fifo: true },
  ],
  ({ group, topicId, random }) => [
    { type: 'contact', group, topicId: random.chance(0.3) ? null : topicId, timeOffsets: [] },
  ],
  ({ machine, text, random }) => {
    const topicId = machine.topic('lite')?.id ?? 1
    const message = storedMessage(random.below(2 ** 30), 'x', { messageType: 5, hash: hash64(utf8(text)) })
    return [{ type: 'openLite', topicId, names: [text] }, sendOf(topicId, [message])]
  },
  ({ groupId }) => [{ type: 'reclaimGroups', idleMs: 3000, groupIds: [groupId] }],
  ({ random, topicId, text }) => {
    const body = Buffer.concat(
      encodeCommand(sendOf(topicId, [storedMessage(random.below(4), text)])).chunks,
    ).subarray(COMMAND_HEADER_BYTES)
    const items = [1, 2].map((check) => ({ origin: { position: random.below(8), check }, body }))
    return [{ type: 'resend', target: topicId, kind: 'send', items }]
  },
  () => [{ type: 'noteRepeats', originals: [{ identityA: 1, identityB: 2 }] }],
  ({ request, random }) => {
    const value = random.pick([undefined, 1, 2])
    const changes = [{ scope: 'topic', name: random.pick(TOPICS), key: 'quota.storedBytes', value }] as const
    return [{ type: 'changeSettings', request, changes }]
  },
  ({ random }) => {
    const fork = {
      index: 7,
      time: 9,
      timeWithLeader: 8,
      branchTime: 0,
      otherSiteUntil: random.pick([undefined, 10]),
    }
    return [{ type: 'setForks', forks: random.pick([[], [fork]]) }]
  },
  ({ request, text, random }) => [
    { type: 'setNameValue', request, namespace: 'n', key: text, value: random.pick([null, '', text]) },
  ],
  syncLite,
  syncLite,
  ({ machine, queue }) => [{ type: 'dropLite', leases: [...machine.liteSubscriptions()], queues: [queue] }],
  ({ topicId, random }) => [
    { type: 'startForward', from: topicId, to: random.below(topicId + 3), start: 'earliest' },
  ],
  (target) => [claimInOrder(target)],
  ({ request, groupId, queue, offset }) => [
    { type: 'resetOffsets', request, groupId, queues: [{ queue, offset }] },
  ],
  ({ request, groupId, queue, offset }) => [
    { type: 'commitOffset', request, groupId, queue, offset, event: 'commit' },
  ],
  ({ groupId, random }) => [{ type: 'setProtocol', groupId, isClassic: random.chance(0.6) }],
  ({ groupId, topicId, random }) => [
    { type: 'setConsumeMode', groupId, topicId, isPop: random.chance(0.6), shareCount: 2 },
    { type: 'setPopped', groupId, topicId, isPopped: random.chance(0.6) },
  ],
  ({ topicId, random }) => {
    const logicalIds = [5, 3, 1, 0].slice(0, random.pick([0, 2, 3, 4]))
    return [
      {
        type: 'setQueueMapping',
        topicId,
        mapping: { epoch: random.pick([1, 2]), totalQueues: 6, logicalIds },
      },
    ]
  },
  ({ groupId, text, queue }) => [{ type: 'setLocks', groupId, clientId: text, queues: [queue] }],
  ({ random, machine, request, groupId, topicId, queue, offset }) => [
    {
      type: 'requeue',
      groupId,
      topicId,
      stored: storedMessage(1),
      dueMs: (machine.now + random.pick([0, 9000])) as Millis,
      source: random.pick([
        { kind: 'request', request },
        { kind: 'claim', queue, offset },
        { kind: 'next', queue, offset },
      ] as const),
      target: random.pick(['retry', 'dead', 'topicRetry'] as const),
    },
  ],
  ({ queue, offset }) => [
    { type: 'mergeMoved', pages: [{ queue, page: 0, row: new Uint8Array() }] },
    { type: 'moveUp', items: [{ queue, offset, position: 0 as LogPosition, stored: storedMessage(1) }] },
  ],
  ({ queue, offset }) => [
    { type: 'trim', queues: [{ queue, minOffset: offset, owedFrom: offset }], barred: [] },
    { type: 'trim', queues: [{ queue, minOffset: offset }] },
  ],
  ({ queue, offset }) => [
    {
      type: 'trim',
      queues: [
        { queue, minOffset: offset, ended: { from: 0 as QueueOffset, reason: 'expired' }, asGap: true },
      ],
      barred: [],
    },
  ],
  ({ queue, offset }) => [
    {
      type: 'trim',
      queues: [{ queue, minOffset: offset, ended: { from: 0 as QueueOffset, reason: 'expired' } }],
      barred: [],
    },
    { type: 'endStranded', reason: 'lost', queue, offsets: [0 as QueueOffset, 2 as QueueOffset] },
  ],
  ({ queue, offset, topic }) => [
    {
      type: 'updateTopic',
      name: topic,
      queueCount: null,
      permission: null,
      retentionMs: null,
      keepUnconsumed: true,
    },
    { type: 'releaseKept', queues: [{ queue, end: offset, retentionMs: 0 }], barred: [] },
  ],
  ({ random, group, topic, topicId, offset, text }) => [
    {
      type: 'subscribe',
      group,
      ...(random.chance(0.2) ? { topic: random.pick(TOPICS), topicId: 0 } : { topic, topicId }),
      start: { from: offset % 2 === 0 ? 'time' : 'latest', time: offset },
      offsets: [offset],
      use: random.pick(['none', 'pull', 'receive', 'declare']),
      filter: { language: 'tag', expression: random.pick(['*', text]) },
    },
  ],
  ({ random, groupId, topicId, queue, offset }) => {
    const range = { start: random.below(offset + 1), end: offset }
    const filter = { language: 'tag', expression: random.pick(['*', 'a']) }
    const matches = { consumed: [range], unmatched: 1 }
    return [
      { type: 'noteUse', groupId, topicId, filter, pulled: [{ queue, ...range }] },
      { type: 'releaseKept', queues: [{ queue, end: offset, retentionMs: 0, matches }], barred: [] },
    ]
  },
  ({ random, group, groupId, topic, topicId, offset }) => {
    const [id, isDeclared] = [1 + random.below(4), random.chance(0.3)]
    const start = { from: isDeclared ? 'earliest' : 'latest', time: offset }
    const copy = {
      start,
      isDeclared,
      offsets: [offset],
      filter: { language: 'tag', expression: '*' },
      usedAt: offset,
    }
    const merge = {
      type: 'mergeSubscription',
      group,
      ...(random.chance(0.2) ? { topic: random.pick(TOPICS), topicId: 0 } : { topic, topicId }),
      creations: [{ id, declaredTime: isDeclared ? 0 : undefined }],
      isLasting: random.chance(0.5),
      keep: { keeps: random.chance(0.6), revision: random.below(4) },
      copy: random.chance(0.8) ? copy : undefined,
      undoesLocalDeletion: random.chance(0.3),
    }
    const own = {
      name: 'own',
      clusterId: 'own-1',
      state: 'active',
      members: [{ id: 1, peer: 'h:1', client: 'h:2' }],
    }
    const peerTopics = { added: [offset], removed: [id], decidedTopicEnd: topicId, isHoldEnded: isDeclared }
    return random.pick([
      [merge],
      [
        merge,
        {
          type: 'recordDeletions',
          topic,
          deletions: [{ group, id: 1 + random.below(4), deletedAt: offset }],
          isClusterWide: random.chance(0.7),
        },
      ],
      [{ type: 'leaveTopic', group, topic, seen: [1, 2, 3, 4] }],
      [{ type: 'noteReads', groupId, topicId, offsets: [offset] }],
      [
        { type: 'setBrokerGroup', group: own, isOwn: true },
        { type: 'setBrokerGroup', group: { ...own, name: 'peer', clusterId: 'peer-1' }, isOwn: false },
        { type: 'setPeerTopics', brokerGroup: 'peer', ...peerTopics },
      ],
    ])
  },
  ({ queue, offset }) => [{ type: 'purge', queues: [{ queue, minOffset: offset }] }],
  ({ topic, random }) => (random.chance(0.4) ? [{ type: 'deleteTopic', name: topic }] : []),
]
