/**
 * Brings restored and recovered groups up to the state of the cluster. Nothing is copied from them. A group's record of
 * itself is corrected last, so it refuses sends until all else is done and a repeat finds it again.
 */
import { isSame } from '../../base/attributes/attribute.ts'
import { queueCountsOf, TOPIC_RULES } from '../../base/attributes/topic.ts'
import type { Placement } from '../../base/cluster/broker-groups.ts'
import { isSamePlacement } from '../../base/cluster/placement.ts'
import { isTypeChangeInCluster } from '../../broker/api/catalog.ts'
import { TAGGED_ATTRIBUTES_LEVEL } from '../../broker/machine/levels.ts'
import type { ClusterChanges, GroupInventory, TopicInventory } from '../../rpc/generated/cluster-types.ts'
import { mergeReaders } from './backlog.ts'
import { copyCatalog, namesText, namesToCopy } from './catalog-copy.ts'
import { copySettings } from './settings-copy.ts'
import {
  type ClusterAccess,
  type ClusterTopic,
  isOrdered,
  isOutdated,
  knownGroup,
  lists,
  namesOfTopics,
  onEach,
  ownersOf,
  ownOf,
  readersOf,
  refusal,
  type Survey,
  topicsOf,
} from './survey.ts'
import { forwardsIn, hasForward, templateOf } from './topic-copy.ts'

/**
 * Updates every outdated group, except for missing forwards, which the caller starts. Rule: this member's group is current, and
 * all groups have answered.
 */
export async function catchUp(
  access: ClusterAccess,
  survey: Survey,
  dryRun: boolean,
): Promise<ClusterChanges> {
  const outdated = new Map([...survey.inventories].filter(([, group]) => isOutdated(group)))
  const current = new Map([...survey.inventories].filter(([name]) => !outdated.has(name)))
  for (const [name, group] of outdated) {
    if ([...current.values()].every((other) => lists(other, group))) continue
    throw refusal('synchronize', [`not all groups have recorded ${name} (use "cluster join")`])
  }
  const run = new CatchUp(access, survey, current, dryRun)
  for (const group of outdated.values()) await run.replaceUsers(group)
  const readers = mergeReaders(await readersOf(access, { inventories: current }))
  // A forward can forbid the type that a topic has been given since.
  for (const group of outdated.values()) await run.stopForwards(group)
  for (const [name, topic] of topicsOf(survey)) await run.updateTopic(topic, [...(readers.get(name) ?? [])])
  for (const group of outdated.values()) await run.replaceSettings(group)
  const groups = [...survey.records.values()].map(knownGroup)
  for (const name of outdated.keys())
    await run.step(name, `let ${name} take sends again`, () => access.at(name).replaceGroups({ groups }))
  return { changes: run.changes, warnings: run.warnings }
}

class CatchUp {
  readonly changes: string[] = []
  readonly warnings: string[] = []
  readonly #access: ClusterAccess
  readonly #survey: Survey
  readonly #current: Survey['inventories']
  readonly #currentTopics: ReadonlyMap<string, ClusterTopic>
  readonly #dryRun: boolean

  constructor(access: ClusterAccess, survey: Survey, current: Survey['inventories'], dryRun: boolean) {
    this.#access = access
    this.#survey = survey
    this.#current = current
    this.#currentTopics = topicsOf({ inventories: current })
    this.#dryRun = dryRun
  }

  /** Reports a change and, unless this is a dry run, makes it. */
  async step(group: string, change: string, make: () => Promise<void>): Promise<void> {
    this.changes.push(change)
    if (!this.#dryRun) await onEach([group], change, make)
  }

  /**
   * Replaces the users of an outdated group, and copies the consumer groups to it. A consumer group that exists only there is
   * kept, because it may have offsets.
   */
  async replaceUsers(group: GroupInventory): Promise<void> {
    const [{ own }, { name }] = [this.#survey, ownOf(group)]
    const options = { onlyMissing: false, dryRun: this.#dryRun }
    this.changes.push(...(await copyCatalog(this.#access, own, group, options)))
    const names = namesToCopy(group.users, own.users, true)
    // A group cannot lose its last super user.
    if (names.length === 0 || own.users.length === 0) return
    await this.step(name, `delete ${namesText('user', names)} in ${name}`, () =>
      this.#access.at(name).deleteUsers({ names }),
    )
  }

  /** Replaces the settings of an outdated group. The caller copies the quotas of the topics that the catch-up creates. */
  async replaceSettings(group: GroupInventory): Promise<void> {
    const sources = [this.#survey.own, ...this.#current.values()]
    const copied = await copySettings(this.#access, [...new Set(sources)], group, {
      mode: 'exact',
      dryRun: this.#dryRun,
    })
    this.changes.push(...copied.changes)
    this.warnings.push(...copied.warnings)
  }

  /**
   * Gives a topic in the outdated groups the type, settings and placement that it has in the current groups. If no current
   * group has the topic, the newest copy decides.
   */
  async updateTopic(topic: ClusterTopic, readers: readonly string[]): Promise<void> {
    const { name } = topic.newest
    const { at } = this.#access
    const source = this.#currentTopics.get(name) ?? topic
    const template = templateOf(source)
    const copies = new Map(topic.copies)
    for (const [group, { messageType }] of topic.copies) {
      if (this.#current.has(group) || !this.#isRecreated(messageType, template.messageType)) continue
      const change = `delete topic ${name} in ${group}, because the cluster has created it again with another type`
      await this.step(group, change, () => at(group).deleteTopic({ name }))
      copies.delete(group)
    }
    const placement = isOrdered(template) ? this.#placementOf(source, copies) : undefined
    const owners = [...(placement?.groups ?? []), ...(placement?.next ?? [])]
    for (const group of this.#survey.inventories.keys()) {
      const copy = copies.get(group)
      const isWanted = !this.#current.has(group) && (topic.copies.has(group) || owners.includes(group))
      const wanted = isWanted && source !== topic ? this.#settingsFor(group, copy, template) : template
      const isStale =
        copy?.messageType !== wanted.messageType || (source !== topic && settingsDiffer(copy, wanted))
      if (isWanted && isStale) {
        const change = `${copy === undefined ? 'create' : 'update the settings of'} topic ${name} in ${group}`
        await this.step(group, change, () => at(group).addTopic({ topic: wanted, placement, readers }))
      }
      if (placement === undefined || copy === undefined || isSamePlacement(placementIn(copy), placement))
        continue
      await this.step(group, `store the placement of topic ${name} in ${group}`, () =>
        at(group).place({ topic: name, expectedEpoch: null, placement }),
      )
    }
    if (source !== topic) return
    this.warnings.push(
      `topic ${name} is only in ${[...copies.keys()].join(', ')}: if it was deleted after the backup, delete it again`,
    )
  }

  /** Stops the forwards that the current copies of their source do not have. */
  async stopForwards(group: GroupInventory): Promise<void> {
    const { name } = ownOf(group)
    const current = [...this.#current.values()].filter(({ reportsForwards }) => reportsForwards)
    for (const forward of forwardsIn([group])) {
      const holders = current.filter((other) => namesOfTopics(other).includes(forward.from))
      if (holders.length === 0 || holders.some((other) => hasForward(other, forward))) continue
      await this.step(name, `stop forwarding topic ${forward.from} to ${forward.to} in ${name}`, () =>
        this.#access.at(name).stopForward(forward),
      )
    }
  }

  /**
   * The template, except for counts that the group would refuse. Each group has its own share of a static topic, and
   * restored offsets can be behind in queues that the cluster has hidden since.
   */
  #settingsFor(group: string, copy: TopicInventory | undefined, template: TopicInventory): TopicInventory {
    const { name } = template
    if (template.isStatic === true && copy?.isStatic !== true)
      this.warnings.push(
        `static topic ${name} has no logical queues in ${group}: delete it and create it again`,
      )
    if (copy === undefined) return template
    const { queueCount, writeQueueCount, readQueueCount } = copy
    if (copy.isStatic === true) return { ...template, queueCount, writeQueueCount, readQueueCount }
    const shown = queueCountsOf(copy).readQueueNums
    if (template.readQueueCount === 0 || template.readQueueCount >= shown) return template
    this.warnings.push(
      `topic ${name} keeps ${shown} read queues in ${group}: when its consumers have caught up, use "topic update --read-queues ${template.readQueueCount}"`,
    )
    return { ...template, readQueueCount }
  }

  /** Whether only deleting a topic and creating it again explains its change of type. */
  #isRecreated(before: number, after: number): boolean {
    const inventories = [...this.#survey.inventories.values()]
    if (inventories.every(({ formatLevel }) => formatLevel < TAGGED_ATTRIBUTES_LEVEL)) return before !== after
    return !isTypeChangeInCluster(before, after)
  }

  /**
   * The placement of `source`, under an epoch that all copies accept. An outdated copy can have a higher epoch if the topic
   * was created again, and can name groups that have since been removed or have deleted the topic.
   */
  #placementOf(source: ClusterTopic, copies: ClusterTopic['copies']): Placement {
    const { name, placementEpoch, moving, nextPlacement } = source.newest
    const canOwn = (group: string): boolean =>
      this.#currentTopics.has(name) || (this.#survey.records.has(group) && !this.#current.has(group))
    const remaining = (groups: readonly string[]): readonly string[] =>
      groups.some(canOwn) ? groups.filter(canOwn) : [...copies.keys()]
    const wanted = {
      epoch: Math.max(1, placementEpoch),
      groups: remaining(ownersOf(source)),
      next: moving ? remaining(nextPlacement) : undefined,
    }
    const rivals = [...copies.values()].filter(
      (copy) => copy.placementEpoch >= wanted.epoch && !isSamePlacement(placementIn(copy), wanted),
    )
    return { ...wanted, epoch: Math.max(wanted.epoch, ...rivals.map((copy) => copy.placementEpoch + 1)) }
  }
}

function placementIn({ placementEpoch, placement, moving, nextPlacement }: TopicInventory): Placement {
  return { epoch: placementEpoch, groups: placement, next: moving ? nextPlacement : undefined }
}

function settingsDiffer(copy: TopicInventory, template: TopicInventory): boolean {
  return copy.queueCount < template.queueCount || !isSame(TOPIC_RULES, copy, template)
}
