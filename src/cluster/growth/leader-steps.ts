/** Runs the steps of cluster-wide changes on this member, which must be the leader of its group. */
import { createHash, randomBytes } from 'node:crypto'
import { changes as changedSettings, withDefaults } from '../../base/attributes/attribute.ts'
import { groupSettingsIn } from '../../base/attributes/group.ts'
import { deletesData, settingName } from '../../base/attributes/setting-values.ts'
import { TOPIC_ATTRIBUTES, TOPIC_RULES } from '../../base/attributes/topic.ts'
import type { User } from '../../base/access/access.ts'
import { queueOffset } from '../../base/brand.ts'
import { BACKLOGS_LISTED_MAX, isOutdatedRecord, type KnownGroup } from '../../base/cluster/broker-groups.ts'
import { BrokerError } from '../../base/errors.ts'
import { HOUR_MS } from '../../base/units.ts'
import {
  allQueuesOf,
  type CatalogAdmin,
  expectReply,
  ForwardAdmin,
  type GroupRequest,
  holdsOldMessages,
  isDeadLetterTopic,
  missingOwner,
  PERMISSION_READ,
  policyUpdateOf,
  type SettingsOperations,
} from '../../broker/api/catalog.ts'
import {
  type ClusterChanges,
  clusterCommandFault,
  isShared,
  type KeptSource,
  keptTopics,
  type PlacementProgress,
  type SubscriptionSync,
  type WritePermission,
} from '../../broker/api/cluster.ts'
import { readBarrier, type ReplicatedLog } from '../../broker/api/lifecycle.ts'
import {
  type Command,
  encodeCommand,
  type MachineView,
  type Reply,
  REQUEST_KEY_BYTES,
  type TopicView,
} from '../../broker/api/state.ts'
import type {
  EndHoldRequest,
  ForwardInventory,
  GroupInventory,
  TopicInventory,
} from '../../rpc/generated/cluster-types.ts'
import { backlogOf, readersIn } from './backlog.ts'
import { describeHold } from './end-hold.ts'
import { homeInventoryOf, jmsTopicsOf } from './home-state.ts'
import type {
  BacklogRequest,
  GroupSteps,
  LeaderBacklog,
  NewTopic,
  StandbyPosition,
  StandbyProgress,
  TopicReaders,
} from './steps.ts'
import { isOrdered } from './survey.ts'
import { commandsToCopy, userDigest } from './user-copy.ts'

/** What an inventory holds besides the broker's state. */
export interface GroupFacts
  extends Pick<GroupInventory, 'cluster' | 'authMode' | 'peerTlsMode' | 'isolatesNamespaces' | 'ledgers'> {
  readonly own: Omit<KnownGroup, 'state'>
}

export interface LeaderStepsOptions extends KeptSource {
  readonly log: ReplicatedLog
  readonly catalog: CatalogAdmin
  readonly changes: ClusterChanges
  readonly writePermission: WritePermission
  readonly progress: PlacementProgress
  readonly settings: SettingsOperations
  readonly subscriptions: Pick<SubscriptionSync, 'catchUpWith' | 'heldBack' | 'holdBy' | 'endHold'>
  readonly facts: () => GroupFacts
  readonly standbys: () => readonly StandbyPosition[]
  /** As `GroupInventory.restoredStateMs`. */
  readonly restoredStateMs: () => Promise<number>
  /** As `readForkTime`. */
  readonly forkTimeMs: (recordedId: string) => Promise<number>
}

/** Every step throws NOT_LEADER on a follower, and reads are linearizable. */
export class LeaderSteps implements GroupSteps {
  readonly #options: LeaderStepsOptions
  readonly #forwards: ForwardAdmin

  constructor(options: LeaderStepsOptions) {
    this.#options = options
    this.#forwards = new ForwardAdmin(options.view, options.log)
  }

  async inventory({ salt }: { readonly salt: string }): Promise<GroupInventory> {
    const restoredStateMs = await this.#options.restoredStateMs()
    const forkTimeMs = await this.#forkTime()
    const hours = (await this.#options.settings.list()).find(({ key }) => key === 'retention.hours')?.value
    const view = await this.#read()
    const { own, ...facts } = this.#options.facts()
    const { groups } = view.brokerGroups
    const jmsTopics = jmsTopicsOf(view)
    const consumerGroups = [...view.groups()].filter(({ name }) => !view.amqp.reserves(name))
    return {
      ...facts,
      own: { ...own, state: groups.get(own.name)?.state ?? 'active' },
      formatLevel: view.level,
      groups: [...groups.values()],
      topics: [...view.topics()]
        .filter(({ name }) => !holdsOldMessages(name))
        .map((topic) => ({
          ...topicInventory(view, topic),
          ...((topic.destination !== 0 || jmsTopics.has(topic.id)) && { isJms: true }),
        })),
      consumerGroups: consumerGroups.map(({ name, fifo, policy }) => ({
        name,
        fifo,
        digest: createHash('sha256')
          // Broker groups are upgraded one at a time, and the upgrade sets `unordered`.
          .update(JSON.stringify(policyUpdateOf({ ...policy, unordered: false })))
          .digest('base64url'),
      })),
      users: view.users.list().map((user) => ({
        name: user.name,
        digest: userDigest(user, salt, view.now),
        updatedMs: user.updatedAtMs,
      })),
      // Members of 1.2.0 read this flag.
      reportsForwards: true,
      forwards: this.#listForwards(),
      deadLetterTopics: Array.from(view.topics(), ({ name }) => name).filter(isDeadLetterTopic),
      restoredStateMs,
      forkTimeMs,
      ...(hours !== undefined && { logRetentionMs: hours * HOUR_MS }),
      settings: view.settings(),
      ...homeInventoryOf(view),
    }
  }

  async readers(): Promise<readonly TopicReaders[]> {
    return readersIn(await this.#read())
  }

  async backlog({ readers, isContinued }: BacklogRequest): Promise<LeaderBacklog> {
    const view = await this.#read()
    const kept = await keptTopics(this.#options)
    const keptMessages = kept.reduce((sum, { messages }) => sum + messages, 0)
    const backlog = backlogOf(view, readers, isContinued)
    return { ...backlog, keptMessages, kept: kept.slice(0, BACKLOGS_LISTED_MAX) }
  }

  async standbyProgress(): Promise<StandbyProgress> {
    await this.#read()
    const { log, standbys } = this.#options
    return { commitIndex: log.commitIndex, standbys: standbys() }
  }

  async record({ groups }: { readonly groups: readonly KnownGroup[] }): Promise<void> {
    const view = await this.#read()
    const { changes, facts } = this.#options
    const { name, clusterId } = facts().own
    const own = groups.find((group) => group.name === name && group.clusterId === clusterId)
    if (own === undefined) {
      throw new BrokerError(
        'BAD_REQUEST',
        `the list must include this group: ${name}, cluster id ${clusterId}`,
      )
    }
    const recorded = view.brokerGroups.groups
    for (const group of groups) {
      const known = recorded.get(group.name)?.clusterId ?? group.clusterId
      if (known === group.clusterId || group === own) continue
      const message = `the cluster already has a group named ${group.name}, with cluster id ${known}: remove it first`
      throw new BrokerError('ILLEGAL_OPERATION', message)
    }
    const missing = groups.filter((group) => group !== own && !recorded.has(group.name))
    const isFirst = recorded.size < 2
    // The commands share one log entry, so the group never appears to have joined without listing the others.
    await Promise.all([
      ...(isFirst ? [changes.setGroup(own, name), this.#pinOrderedTopics(name)] : []),
      ...missing.map((group) => changes.setGroup(group, name)),
    ])
  }

  async replaceGroups({ groups }: { readonly groups: readonly KnownGroup[] }): Promise<void> {
    const recorded = (await this.#read()).brokerGroups.groups
    const { changes, facts } = this.#options
    const { name } = facts().own
    const own = groups.find((group) => group.name === name)
    if (own === undefined) throw new BrokerError('BAD_REQUEST', `the list must include this group: ${name}`)
    // One invalid record must not leave the list half replaced.
    const fault = groups
      .map((group) => clusterCommandFault({ type: 'setBrokerGroup', group, isOwn: false }))
      .find(Boolean)
    if (fault !== undefined) throw new BrokerError('BAD_REQUEST', fault)
    const removed = [...recorded.keys()].filter((known) => groups.every((group) => group.name !== known))
    await Promise.all([
      ...removed.map((known) => changes.forgetGroup(known)),
      ...[own, ...groups.filter((group) => group !== own)].map((group) => changes.setGroup(group, name)),
    ])
  }

  async setState({ name, state, isPlanned }: Parameters<GroupSteps['setState']>[0]): Promise<void> {
    const { groups, own } = (await this.#read()).brokerGroups
    const known = groups.get(name)
    if (known === undefined || known.state === state) return
    if (isPlanned === true && known === own) await this.#options.writePermission.beforeClosingGroup()
    await this.#options.changes.updateGroup(known, { state })
  }

  async forget({ names }: { readonly names: readonly string[] }): Promise<void> {
    await Promise.all(names.map((name) => this.#options.changes.forgetGroup(name)))
  }

  async progress({ topic }: { readonly topic: string }): ReturnType<GroupSteps['progress']> {
    return { shard: await this.#options.progress.read(topic) }
  }

  async place({ topic, expectedEpoch, placement }: Parameters<GroupSteps['place']>[0]): Promise<void> {
    await this.#options.changes.setPlacement(topic, expectedEpoch, placement)
  }

  async exportUsers({ names }: { readonly names: readonly string[] }): Promise<readonly User[]> {
    const view = await this.#read()
    return names.flatMap((name) => view.users.user(name) ?? [])
  }

  async importUsers({ users }: { readonly users: readonly User[] }): Promise<void> {
    const view = await this.#read()
    const commands = users.flatMap((user) => commandsToCopy(user, view.users.user(user.name), view.now))
    // Commands that are proposed together share an entry, so clients see no intermediate secret.
    await Promise.all(commands.map((command) => this.#propose(command, 'done')))
  }

  async deleteUsers({ names }: { readonly names: readonly string[] }): Promise<void> {
    const view = await this.#read()
    await Promise.all(
      names
        .filter((name) => view.users.user(name) !== undefined)
        .map((name) =>
          this.#propose({ type: 'deleteUser', request: randomBytes(REQUEST_KEY_BYTES), name }, 'done'),
        ),
    )
  }

  async exportConsumerGroups({
    names,
  }: {
    readonly names: readonly string[]
  }): Promise<readonly GroupRequest[]> {
    const view = await this.#read()
    return names
      .flatMap((name) => view.group(name) ?? [])
      .map(({ name, start, policy }) => ({
        name,
        start: start.from,
        startTimeMs: start.from === 'time' ? start.time : 0,
        ...policyUpdateOf(policy),
      }))
  }

  async importConsumerGroups({ groups }: { readonly groups: readonly GroupRequest[] }): Promise<void> {
    const view = await this.#read()
    const { catalog } = this.#options
    await Promise.all(
      groups.map((group) =>
        view.group(group.name) === undefined
          ? catalog.createGroup(group)
          : catalog.updateGroup({ ...group, ...groupSettingsIn(group) }),
      ),
    )
  }

  async importSettings(
    request: Parameters<GroupSteps['importSettings']>[0],
  ): ReturnType<GroupSteps['importSettings']> {
    const view = await this.#read()
    const { settings } = this.#options
    const possible = request.changes.filter(
      (one) => missingOwner(one, (name) => view.topic(name), view.users) === undefined,
    )
    const deletes = possible.length > 0 && deletesData(await settings.preview(possible))
    const withheld = possible.filter(({ key }) => deletes && key.startsWith('retention.'))
    const changes = possible.filter((one) => !withheld.includes(one))
    if (changes.length > 0) await settings.change(randomBytes(REQUEST_KEY_BYTES), changes, false)
    return { withheld: withheld.map(settingName) }
  }

  async copySubscriptions({
    from,
    isRemoval,
  }: Parameters<GroupSteps['copySubscriptions']>[0]): Promise<void> {
    await this.#read()
    await this.#options.subscriptions.catchUpWith(from, isRemoval === true ? 'removal' : 'command')
  }

  async endHold({ brokerGroup, dryRun }: EndHoldRequest): ReturnType<GroupSteps['endHold']> {
    await this.#read()
    const { subscriptions, kept } = this.#options
    const keepers = kept.keepers()
    // A new leader knows of no hold before its first release round.
    if (subscriptions.holdBy(brokerGroup) === undefined)
      await subscriptions.heldBack([...keepers.values()], new Set(keepers.keys()))
    const found = subscriptions.holdBy(brokerGroup)
    if (found === undefined) return {}
    if (!found.isSilent) throw new BrokerError('ILLEGAL_OPERATION', found.cause)
    const hold = await describeHold(this.#options, found)
    if (!dryRun) await subscriptions.endHold(brokerGroup)
    return { hold }
  }

  async addTopic(request: NewTopic): Promise<void> {
    const view = await this.#read()
    const { catalog, changes } = this.#options
    const { name, messageType, queueCount, liteExpirationMs, retentionMs, retentionKind } = request.topic
    if (view.topic(name) === undefined) {
      // A consumer group that starts at the latest message must subscribe before the first send.
      await Promise.all([
        catalog.createTopic(name, messageType, queueCount, liteExpirationMs),
        catalog.updateTopic({ name, permission: PERMISSION_READ }),
      ])
    }
    if (request.placement !== undefined && view.topic(name)?.placement === undefined) {
      await changes.setPlacement(name, 0, request.placement)
    }
    await Promise.all(request.readers.map((reader) => this.#subscribe(reader, name)))
    const topic = view.topic(name)
    await catalog.updateTopic({
      name,
      queueCount: queueCount > (topic?.queues.length ?? 0) ? queueCount : 0,
      messageType,
      ...changedSettings(TOPIC_RULES, topic ?? {}, request.topic),
      // A retention and its kind are set together.
      ...(retentionKind > 0 && { retentionMs, retentionKind }),
    })
  }

  async deleteTopic({ name }: { readonly name: string }): Promise<void> {
    if ((await this.#read()).topic(name) !== undefined) await this.#options.catalog.deleteTopic(name)
  }

  async forwards(): ReturnType<GroupSteps['forwards']> {
    await this.#read()
    return { forwards: this.#listForwards() }
  }

  async startForward({ from, to }: ForwardInventory): Promise<void> {
    await this.#read()
    await this.#forwards.start({ from, to, start: 'earliest' })
  }

  async stopForward(forward: ForwardInventory): Promise<void> {
    await this.#read()
    if (this.#listForwards().some(({ from, to }) => from === forward.from && to === forward.to))
      await this.#forwards.stop(forward)
  }

  async #forkTime(): Promise<number> {
    const { groups, own } = (await this.#read()).brokerGroups
    const isOutdated = isOutdatedRecord(own, groups.size, this.#options.facts().own.clusterId)
    return own !== undefined && isOutdated ? this.#options.forkTimeMs(own.clusterId) : 0
  }

  #listForwards(): ForwardInventory[] {
    return this.#forwards.list().map(({ from, to }) => ({ from, to }))
  }

  /** Places every ordered topic on this group as it joins a cluster, because all ordered messages so far are stored here. */
  async #pinOrderedTopics(own: string): Promise<void> {
    const { view, changes } = this.#options
    const topics = [...view.topics()].filter((topic) => isOrdered(topic) && !holdsOldMessages(topic.name))
    await Promise.all(
      topics.map(async ({ name, placement }) => {
        if (placement?.groups.join() === own && placement.next === undefined) return
        const epoch = placement?.epoch ?? 0
        await changes.setPlacement(name, epoch, { epoch: epoch + 1, groups: [own], next: undefined })
      }),
    )
  }

  async #subscribe(group: string, topicName: string): Promise<void> {
    const { view } = this.#options
    const [topic, start] = [view.topic(topicName), view.group(group)?.start]
    if (topic === undefined || start === undefined) return
    // A copy of the subscription also has its start and its filter.
    if (isShared(topic)) return
    const timeOffsets = start.from === 'time' ? topic.queues.map(() => queueOffset(0)) : []
    await this.#propose({ type: 'contact', group, topicId: topic.id, timeOffsets }, 'group')
  }

  async #read(): Promise<MachineView> {
    const { view, log } = this.#options
    if (!log.leading) throw new BrokerError('NOT_LEADER', 'this member does not lead')
    await readBarrier(log)
    return view
  }

  async #propose(command: Command, wanted: Reply['type']): Promise<void> {
    expectReply((await this.#options.log.propose(encodeCommand(command))).reply, wanted)
  }
}

function topicInventory(view: MachineView, topic: TopicView): TopicInventory {
  const { id, name, placement } = topic
  const queues = [...allQueuesOf(view, topic)].flatMap((queue) => view.queue(queue) ?? [])
  return {
    name,
    ...withDefaults(TOPIC_ATTRIBUTES, topic),
    placement: placement?.groups ?? [],
    placementEpoch: placement?.epoch ?? 0,
    used: queues.some(({ nextOffset }) => nextOffset > 0),
    holdsMessages:
      queues.some(({ minOffset, nextOffset }) => minOffset < nextOffset) ||
      [view.timersByTopic, view.transactionsByTopic].some((counts) => (counts.get(id) ?? 0) > 0),
    createdMs: topic.createdAt,
    moving: placement?.next !== undefined,
    nextPlacement: placement?.next ?? [],
    ...(topic.queueMapping && { isStatic: true }),
  }
}
