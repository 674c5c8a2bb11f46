/**
 * The shell's read access to the machine's state. Nothing here affects the result of any command.
 *
 * Each feature's reads are a class in `views`. The classes extend each other only to form one object without forwarding
 * calls: each uses just `ClockReads`, so their order does not matter. This file adds the features with few reads.
 */
import {
  ISOLATION_KEY,
  LAST_BACKUP_KEY,
  TOPIC_OWNER_KEY,
  SENDS_CLOSED_KEY,
  type Setting,
  type SettingScope,
} from '../../base/attributes/settings.ts'
import type { Connection, Link } from './amqp/amqp-rows.ts'
import type { AmqpView } from './amqp/amqp-state.ts'
import { claimsOf } from './amqp/held-claims.ts'
import { type Position, positionsOf } from './amqp/positions.ts'
import type { Refused } from './commands.ts'
import { mayBeStored } from './dedupe/duplicates.ts'
import type { UserTable } from './access/users.ts'
import type { DirectoryView } from './cluster/directory.ts'
import type { MqttView } from './mqtt/mqtt-state.ts'
import type { OriginSetView } from './resend/origin-set.ts'
import type { Fork } from './consume/claims/fork-table.ts'
import type { NameValueView } from './names/name-values.ts'
import { fenceOf } from './cluster/send-fence.ts'
import type { LeaseView } from './lease/leases.ts'
import type { TopicView } from './view.ts'
import { UsageReads } from './views/usage-reads.ts'

const UNLISTED_KEYS: ReadonlySet<string> = new Set([
  LAST_BACKUP_KEY,
  SENDS_CLOSED_KEY,
  TOPIC_OWNER_KEY,
  ISOLATION_KEY,
])

/** Read-only and synchronous. The results belong to the machine and must not be changed or kept across an `await`. */
export class MachineView extends UsageReads {
  /** The users, with their secrets. */
  get users(): UserTable {
    return this.state.users
  }

  /** The broker groups of the cluster. */
  get brokerGroups(): DirectoryView {
    return this.state.brokerGroups
  }

  /** Why a send of these stored messages would be refused now (`send-fence.ts`); `undefined` if it would pass. */
  fenceOf(topic: TopicView, messages: DataView): Refused | undefined {
    return fenceOf(this.state, topic, messages, 0, messages.byteLength, mayBeStored)
  }

  /** The recorded leases, with their deadlines in `timeWithLeader`. */
  get leases(): LeaseView {
    return this.state.leases.byName
  }

  /** The value that was set through the log; `undefined` if none is. `name` is empty in the scope `group`. */
  setting(scope: SettingScope, name: string, key: string): number | undefined {
    return this.state.settings.get(scope, name, key)
  }

  /** Every setting that is set, ordered by scope, name and key. */
  settings(): readonly Setting[] {
    return this.state.settings.list().filter(({ key }) => !UNLISTED_KEYS.has(key))
  }

  /** The key-value configuration of the name servers. */
  get nameValues(): NameValueView {
    return this.state.nameValues
  }

  /** Oldest first. */
  get forks(): readonly Fork[] {
    return this.state.forkTable.forks
  }

  /** Its keys are those of `resentKey`. */
  get resent(): OriginSetView {
    return this.state.resent
  }

  get recalled(): OriginSetView {
    return this.state.recalled
  }

  /** Changes whenever a setting does. It is comparable only within one machine. */
  get settingsVersion(): number {
    return this.state.settings.version
  }

  get mqtt(): MqttView {
    return this.state.mqtt
  }

  get amqp(): AmqpView {
    return this.state.amqp
  }

  /**
   * The queues in which a link claims or browses, those of the group's retry topic first. There are none for the mode
   * `topic`, and while a bulk operation or classic consumers keep the group from claiming.
   */
  amqpPositions(link: Link): readonly Position[] {
    return positionsOf(this.state, link)
  }

  /** How many claims of consumer groups a connection holds. A grant keeps it within `CLAIMS_PER_CONNECTION_MAX`. */
  amqpClaimCount(connection: Connection): number {
    return claimsOf(this.state, connection).size
  }
}
