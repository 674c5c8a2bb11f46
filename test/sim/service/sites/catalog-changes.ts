/** Topics that are created, created again or restored while a standby lags, so that the groups fail over with different catalogs. */
import { replayBackup } from '../../../../src/backup/backup-replay.ts'
import { type SavedMessage, savedMessages } from '../../../../src/backup/saved-topic.ts'
import { broken } from '../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../src/base/attributes/topic.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { Cluster } from '../member/cluster.ts'
import { DataDirectory, streamOf } from '../member/data-directory.ts'
import { keyOf } from '../clients/messages.ts'
import { LOG_SHAPE } from '../settings.ts'
import type { Site } from '../member/host.ts'
import { copyInto } from './lost-messages.ts'
import type { Senders } from './senders.ts'
import type { SiteOperator } from './site-operator.ts'
import { BULK, idOf, PASSING } from './topics.ts'
import type { World } from './world.ts'

export class CatalogChanges {
  readonly #world: World
  readonly #operator: SiteOperator
  readonly #senders: Senders
  readonly #prng: Prng
  /** The group into which topics are restored. */
  readonly #restoring: Cluster
  readonly #saved: SavedMessage[] = []
  #episode = 0

  constructor(world: World, operator: SiteOperator, senders: Senders, prng: Prng) {
    this.#world = world
    this.#operator = operator
    this.#senders = senders
    this.#prng = prng
    this.#restoring = prng.pick(world.groups)
  }

  /** Backs up a leader, and reads the messages of one topic from the backup. */
  async backUp(): Promise<void> {
    const cluster = this.#restoring
    const leader = this.#world.leaderOf(cluster) ?? broken('the group has a leader')
    const { clock } = cluster
    const { logger, member } = leader
    await this.#senders.sendPlain(leader, BULK)
    const copy = new DataDirectory(member.directory.disk.copy(), member.directory.kv.durable())
    const { frames } = await copy.save(clock, logger)
    const { disk, kv } = new DataDirectory()
    await replayBackup(
      streamOf(frames),
      { disk, kv, clock, logger, limits: LOG_SHAPE },
      undefined,
      async (state) => {
        const topic = state.view.topic(BULK) ?? broken('the backup has the topic')
        for await (const message of savedMessages(state, topic, undefined))
          this.#saved.push({ ...message, stored: Buffer.from(message.stored) })
      },
    )
  }

  /** Begins an episode, while every standby is current. */
  async prepare(site: Site): Promise<void> {
    this.#episode++
    if (this.#world.has('topicRecreation')) await this.#create(site, this.#name('again'), TOPIC_TYPES.MIXED)
  }

  /** Changes the catalog of all groups, which have leaders at `site`. */
  async change(site: Site): Promise<void> {
    const world = this.#world
    await this.restore()
    if (!world.has('topicRecreation')) return
    const name = this.#name(this.#prng.pick(['again', 'again', 'new']))
    if (name === this.#name('again')) await this.#admin(site, 'DeleteTopic', { name })
    await this.#create(site, name, TOPIC_TYPES.NORMAL)
    for (const leader of world.deployed().filter(({ isLeading }) => isLeading))
      await this.#senders.sendPlain(leader, name)
  }

  /** Runs or repeats the episode's `topic restore --as` on the latest branch. */
  async restore(): Promise<void> {
    const world = this.#world
    if (!world.has('topicRestore')) return
    const topic = this.#name('restored')
    const answer = await world.call(this.#restoring, undefined, async (service) => {
      // A repeat would restore the messages that have expired again.
      await service.admin.createTopic(topic, TOPIC_TYPES.MIXED, 2)
      await service.admin.updateTopic({ name: topic, keepUnconsumed: true })
      await copyInto(service, topic, TOPIC_TYPES.MIXED, this.#saved)
    })
    if (answer === undefined) return
    for (const { stored } of this.#saved)
      this.#senders.owed.set(idOf({ topic, key: keyOf(stored) }), 'restored')
  }

  #name(kind: string): string {
    return `${PASSING}-${kind}-${this.#episode}`
  }

  #create(site: Site, name: string, messageType: number): Promise<unknown> {
    return this.#admin(site, 'CreateTopic', { name, messageType, queueCount: 2 })
  }

  #admin(site: Site, method: string, request: { readonly name: string }): Promise<unknown> {
    const { workstation } = this.#operator
    const hosts = this.#world.deployed(undefined, site)
    return this.#operator.insist(`${method} ${request.name}`, () =>
      workstation.call(hosts, 'Admin', method, request),
    )
  }
}
