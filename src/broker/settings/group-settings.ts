/** The values in effect of the keys that apply to a whole broker group: what the log sets, or else the configuration. */
import {
  GROUP_SETTING_KEYS,
  type GroupSettingKey,
  type SettingChange,
} from '../../base/attributes/settings.ts'
import { MESSAGE_BODY_BYTES_MAX, RAISED_BODY_BYTES_MAX } from '../../base/limits.ts'
import {
  type AmqpConfig,
  type BrokerConfig,
  CONFIG_DEFAULTS,
  REMOTING_DEFAULTS,
  type RemotingConfig,
  type RetentionConfig,
} from '../../config/config.ts'
import { ignoresClassicNamespaces, isFoundingLevel, RECORDED_NAMESPACES_LEVEL } from '../machine/levels.ts'
import type { MachineView } from '../machine/machine-view.ts'

const RECOVERY_POINT_MS_DEFAULT = 60_000

/** The part of a member's configuration that the log can override. */
export interface GroupConfig
  extends Pick<
    BrokerConfig,
    | 'retention'
    | 'transactions'
    | 'messages'
    | 'topics'
    | 'groups'
    | 'backup'
    | 'standby'
    | 'inheritsBodyLimit'
  > {
  readonly remoting?: Pick<RemotingConfig, 'autoCreateTopics' | 'routeGraceMs'> | undefined
  readonly namespaces?: BrokerConfig['namespaces']
  readonly amqp?: Pick<AmqpConfig, 'autoCreateTopics'> | undefined
}

/** A flag is 0 or 1. Only the retention size and the maximum retention time can be unlimited. */
type Values = {
  readonly [Key in GroupSettingKey]: Key extends 'retention.bytes' | 'retention.hoursMax'
    ? number | undefined
    : number
}

type SettingsView = Pick<MachineView, 'setting' | 'settingsVersion' | 'level'>

/** Values change as entries are applied, so a caller reads one where it uses it. */
export class GroupSettings {
  /** Its properties follow the settings. Rule: hours <= hoursMax. */
  readonly retention: RetentionConfig = retentionOf(this)
  readonly #configured: GroupConfig
  readonly #view: SettingsView
  #values: Values
  #version: number
  #level: number

  constructor(configured: GroupConfig, view: SettingsView) {
    this.#configured = configured
    this.#view = view
    this.#values = valuesOf(configured, view.level, (key) => this.#stored(key))
    this.#version = view.settingsVersion
    this.#level = view.level
  }

  value<Key extends GroupSettingKey>(key: Key): Values[Key] {
    const { settingsVersion, level } = this.#view
    // A member that has not applied the upgrade yet already registers with the name servers.
    if (key === 'namespaces.isolateClassic' && ignoresClassicNamespaces(level)) return 0
    if (this.#version !== settingsVersion || this.#level !== level) {
      this.#values = valuesOf(this.#configured, level, (one) => this.#stored(one))
      this.#version = settingsVersion
      this.#level = level
    }
    return this.#values[key]
  }

  isOn(
    key: 'topics.autoCreate' | 'groups.autoCreate' | 'remoting.autoCreateTopics' | 'namespaces.isolate',
  ): boolean {
    return this.value(key) !== 0
  }

  /** The largest body of a new message. */
  get bodyBytesMax(): number {
    return Math.min(this.value('messages.bodyBytesMax'), RAISED_BODY_BYTES_MAX)
  }

  /** The largest body that a consumer can get. A limit that was lowered again counts too, because larger messages may still be stored. */
  get deliveredBodyBytesMax(): number {
    const isRaised =
      this.bodyBytesMax > MESSAGE_BODY_BYTES_MAX || this.#stored('messages.bodyBytesMax') !== undefined
    return isRaised ? RAISED_BODY_BYTES_MAX : MESSAGE_BODY_BYTES_MAX
  }

  /** The most that a body is decompressed to. Some gRPC clients fail on more than the default, so an upgrade alone must not raise it. */
  get decodedBodyBytesMax(): number {
    const isInherited =
      this.#configured.inheritsBodyLimit === true && this.#stored('messages.bodyBytesMax') === undefined
    return isInherited ? MESSAGE_BODY_BYTES_MAX : this.deliveredBodyBytesMax
  }

  /** Whether the first use of an AMQP address creates its topic. */
  get createsAmqpTopics(): boolean {
    return this.#configured.amqp?.autoCreateTopics ?? this.isOn('topics.autoCreate')
  }

  /** Whether `namespaces.isolateClassic` follows `namespaces.isolate: true`, because the operator has not chosen a value. */
  get isolatesClassicByDefault(): boolean {
    const { isolate = false, isolateClassic } = this.#configured.namespaces ?? {}
    return isolate && isolateClassic === undefined && this.#stored('namespaces.isolateClassic') === undefined
  }

  /** A configured value that equals the default counts as the default. */
  source(key: GroupSettingKey): 'set' | 'file' | 'default' {
    if (this.#stored(key) !== undefined) return 'set'
    const remoting = this.#configured.remoting && {}
    const defaults = valuesOf({ ...CONFIG_DEFAULTS, remoting }, this.#view.level, (one) =>
      one === key ? undefined : this.value(one),
    )
    return this.value(key) === defaults[key] ? 'default' : 'file'
  }

  /** The keys whose configured value has no effect, because another one is set online. */
  get overriddenKeys(): GroupSettingKey[] {
    return GROUP_SETTING_KEYS.filter((key) => {
      const unset = this.after([{ scope: 'group', name: '', key, value: undefined }])
      const isInFile =
        key === 'namespaces.isolate'
          ? this.#configured.namespaces?.isolate !== undefined
          : unset.source(key) === 'file'
      return isInFile && unset.value(key) !== this.value(key)
    })
  }

  /** The settings as they would be after these changes. */
  after(changes: readonly SettingChange[]): GroupSettings {
    const view = this.#view
    return new GroupSettings(this.#configured, {
      settingsVersion: 0,
      level: view.level,
      setting: (scope, name, key) => {
        const change = changes.find((one) => one.scope === scope && one.name === name && one.key === key)
        return change === undefined ? view.setting(scope, name, key) : change.value
      },
    })
  }

  #stored(key: GroupSettingKey): number | undefined {
    return this.#view.setting('group', '', key)
  }
}

/** A default that follows another key follows that key's value in effect. */
function valuesOf(
  config: GroupConfig,
  level: number,
  stored: (key: GroupSettingKey) => number | undefined,
): Values {
  const { retention, transactions, remoting } = config
  const createsTopics = stored('topics.autoCreate') ?? Number(config.topics.autoCreate)
  // A group that 1.2.0 or an earlier release founded has no record, and has isolated only if its files said so.
  const isolatesByDefault = isFoundingLevel(level) || level >= RECORDED_NAMESPACES_LEVEL
  const isolates = stored('namespaces.isolate') ?? Number(config.namespaces?.isolate ?? isolatesByDefault)
  return {
    'retention.hours': stored('retention.hours') ?? retention.hours,
    'retention.hoursMax': stored('retention.hoursMax') ?? retention.hoursMax,
    'retention.bytes': stored('retention.bytes') ?? retention.bytes,
    'retention.awayBytes': stored('retention.awayBytes') ?? retention.awayBytes,
    'topics.autoCreate': createsTopics,
    'remoting.autoCreateTopics':
      stored('remoting.autoCreateTopics') ??
      (remoting === undefined ? 0 : Number(remoting.autoCreateTopics ?? createsTopics)),
    'remoting.routeGraceMs':
      stored('remoting.routeGraceMs') ??
      (remoting === undefined ? 0 : (remoting.routeGraceMs ?? REMOTING_DEFAULTS.routeGraceMs)),
    'namespaces.isolate': isolates,
    'namespaces.isolateClassic':
      stored('namespaces.isolateClassic') ?? Number(config.namespaces?.isolateClassic ?? isolates),
    'groups.autoCreate': stored('groups.autoCreate') ?? Number(config.groups.autoCreate),
    'messages.bodyBytesMax':
      stored('messages.bodyBytesMax') ?? config.messages.bodyBytesMax ?? MESSAGE_BODY_BYTES_MAX,
    'messages.delayMsMax': stored('messages.delayMsMax') ?? config.messages.delayMsMax,
    'transactions.checkAfterMs': stored('transactions.checkAfterMs') ?? transactions.checkAfterMs,
    'transactions.checkIntervalMs': stored('transactions.checkIntervalMs') ?? transactions.checkIntervalMs,
    'transactions.checksMax': stored('transactions.checksMax') ?? transactions.checksMax,
    'backup.ageHoursMax': stored('backup.ageHoursMax') ?? config.backup?.ageHoursMax ?? 0,
    'standby.recoveryPointMsMax':
      stored('standby.recoveryPointMsMax') ?? config.standby?.recoveryPointMsMax ?? RECOVERY_POINT_MS_DEFAULT,
  }
}

function retentionOf(settings: GroupSettings): RetentionConfig {
  return {
    get hours() {
      return Math.min(settings.value('retention.hours'), settings.value('retention.hoursMax') ?? Infinity)
    },
    get hoursMax() {
      return settings.value('retention.hoursMax')
    },
    get bytes() {
      return settings.value('retention.bytes')
    },
    get awayBytes() {
      return settings.value('retention.awayBytes')
    },
  }
}
