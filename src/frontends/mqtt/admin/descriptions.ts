/** The rows of MQTT as `dledger.v1.Mqtt` reports them. */
import { backlogOf, sessionBacklog, totalBacklog, unassignedOf } from '../../../admin/mqtt-totals.ts'
import { Reader, Writer } from '../../../base/bytes.ts'
import type { MqttMessage } from '../../../broker/api/messages.ts'
import type { Filter, HeldMessage, MqttView, Session, Share, Subscription } from '../../../broker/api/mqtt.ts'
import type {
  MqttFilter,
  MqttRetained,
  MqttRetainedDetail,
  MqttSession,
  MqttSubscription,
} from '../../../rpc/generated/mqtt-types.ts'
import { readProperties } from '../codec/properties.ts'

/** A share, or the subscriptions of a filter that are not shared. */
export interface Audience {
  readonly filter: Filter
  readonly share: Share | undefined
}

/** Why a subscription is suspended; empty if it is not. */
export type SuspensionOf = (subscription: Subscription) => string

/** `outageMs` is log time minus `timeWithLeader`. */
export function describeSession(
  mqtt: MqttView,
  session: Session,
  outageMs: number,
  suspensionOf: SuspensionOf,
): MqttSession {
  const { fields } = session
  const connected = fields.connection !== 0
  const will = mqtt.held.get(fields.will)?.fields
  return {
    clientId: fields.clientId,
    user: fields.user,
    connected,
    member: memberOf(mqtt, session),
    address: fields.address,
    version: versionOf(session),
    sinceMs: fields.changedAt,
    expiryMs: fields.expiryMs,
    expiresAtMs: connected ? 0 : fields.offlineSince + fields.expiryMs + outageMs,
    will: will ? { name: will.name, retained: will.isRetained, delayMs: fields.willDelayMs } : null,
    subscriptionCount: session.subscriptions.size,
    backlog: sessionBacklog(session),
    inFlight: fields.deliveries.size,
    lost: fields.lost,
    suspendedCount: suspendedCount(session, suspensionOf),
  }
}

export function suspendedCount({ subscriptions }: Session, suspensionOf: SuspensionOf): number {
  return [...subscriptions.values()].filter((one) => suspensionOf(one) !== '').length
}

export function memberOf({ holders }: MqttView, { fields }: Session): string {
  return holders.get(fields.holder)?.fields.member ?? ''
}

export function versionOf({ fields }: Session): string {
  return fields.version === 5 ? '5.0' : fields.version === 3 ? '3.1' : '3.1.1'
}

export function describeSubscriptions(
  { subscriptions, fields }: Session,
  suspensionOf: SuspensionOf,
): MqttSubscription[] {
  const inFlight = new Map<number, number>()
  for (const { subscription } of fields.deliveries.values())
    inFlight.set(subscription, (inFlight.get(subscription) ?? 0) + 1)
  return Array.from(subscriptions.values(), (one) => ({
    filter: one.text,
    ...one.fields.options,
    backlog: backlogOf(one),
    inFlight: inFlight.get(one.id) ?? 0,
    suspension: suspensionOf(one),
  }))
}

export function* audiencesOf(filters: readonly Filter[]): Generator<Audience> {
  for (const filter of filters) {
    if (filter.subscriptions.size > 0) yield { filter, share: undefined }
    yield* filter.shares.map((share) => ({ filter, share }))
  }
}

/** The topic filter as clients write it, with the `$share/` prefix of a shared subscription. */
export function audienceText({ filter, share }: Audience): string {
  return share === undefined ? filter.fields.text : `$share/${share.fields.name}/${filter.fields.text}`
}

export function audienceBacklog({ filter, share }: Audience): number {
  return share ? unassignedOf(share) + totalBacklog(share.members) : totalBacklog(filter.subscriptions)
}

export function describeAudience(audience: Audience): MqttFilter {
  const subscriptions = audience.share?.members ?? [...audience.filter.subscriptions]
  return {
    filter: audienceText(audience),
    share: audience.share?.fields.name ?? '',
    subscriptions: subscriptions.length,
    connected: subscriptions.filter(({ session }) => session.fields.connection !== 0).length,
    backlog: audienceBacklog(audience),
  }
}

export function describeRetained({ fields }: HeldMessage): MqttRetained {
  const { name, publishedAt, expiryMs, size } = fields
  const expiresAtMs = expiryMs === undefined ? 0 : publishedAt + expiryMs
  return { name, publishedAtMs: publishedAt, expiresAtMs, storedBytes: size }
}

export function describeContent(message: MqttMessage): Omit<MqttRetainedDetail, 'message'> {
  const { clientId, qos, payload, properties } = message
  const { values, user } = readProperties(
    new Reader(new Writer().varint(properties.length).raw(properties).done()),
    ['payloadFormat', 'contentType', 'responseTopic', 'correlationData'],
  )
  const userProperties = user.map(([name, value]) => ({ name, value }))
  return { clientId, qos, contentType: values.contentType ?? '', userProperties, payload }
}
