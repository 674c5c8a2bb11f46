/** What a caller must be allowed to do: actions on resources, independent of any protocol. Pure. */
import type { Action, Origin } from '../base/access/access.ts'

/** Something that a call acts on. */
export type Resource = NamedResource | MqttResource

/** An MQTT topic name or filter, as one client uses it. */
export interface MqttResource {
  readonly type: 'Mqtt'
  /** Without `$share/NAME/`. */
  readonly name: string
  readonly clientId: string
  readonly isSome?: undefined
}

export interface NamedResource {
  readonly type: 'Cluster' | 'Topic' | 'Group' | 'Ledger'
  /**
   * `undefined` for the cluster, and for every resource of the type at once: only an entry for all of them allows
   * that, and an entry that denies any one of them denies it.
   */
  readonly name: string | undefined
  /** With no name: at least one resource of the type instead of all. For listings, which are then filtered. */
  readonly isSome?: true
}

/** Granted if at least one of `actions` is allowed on `resource`. */
export interface Permission {
  readonly actions: readonly Action[]
  readonly resource: Resource
  /** The server found the resource, from a token or an id. A refusal names it only to a caller who may list it. */
  readonly isLookedUp?: true
  /** Of a group that the request may create, so that it cannot be looked up. */
  readonly origin?: Origin
}

/** A permission on the cluster that this member belongs to. */
export function onCluster(...actions: Action[]): Permission {
  return { actions, resource: { type: 'Cluster', name: undefined } }
}

/** A permission on a topic. Pass `%DLQ%` and `%RETRY%` names unchanged: the policy maps them to their group. */
export function onTopic(name: string, ...actions: Action[]): Permission {
  return { actions, resource: { type: 'Topic', name } }
}

/** A permission on a consumer group. */
export function onGroup(name: string, ...actions: Action[]): Permission {
  return { actions, resource: { type: 'Group', name } }
}

/** A permission on a ledger. */
export function onLedger(name: string, ...actions: Action[]): Permission {
  return { actions, resource: { type: 'Ledger', name } }
}

/** A permission on every MQTT name that a filter matches. A name is a filter without wildcards. */
export function onMqtt(filter: string, clientId: string, ...actions: Action[]): Permission {
  return { actions, resource: { type: 'Mqtt', name: filter, clientId } }
}

/** A permission on every resource of a type. */
export function onEvery(type: 'Topic' | 'Group' | 'Ledger', ...actions: Action[]): Permission {
  return { actions, resource: { type, name: undefined } }
}

/** A permission on at least one resource of a type. */
export function onSome(type: 'Topic' | 'Group' | 'Ledger', ...actions: Action[]): Permission {
  return { actions, resource: { type, name: undefined, isSome: true } }
}

/** The permission to learn that a resource exists. */
export function lists(resource: Resource): Permission {
  return { actions: ['List', 'Get'], resource }
}

/** See `Permission.isLookedUp`. */
export function lookedUp(permission: Permission): Permission {
  return { ...permission, isLookedUp: true }
}

/** A name in a request is not validated yet, so errors and audit records show only this much of it. */
const SHOWN_NAME_LENGTH_MAX = 256

/** For example `Topic:orders`. */
export function resourceText({ type, name, isSome }: Resource): string {
  if (isSome === true) return `any ${type}`
  return `${type}:${name?.slice(0, SHOWN_NAME_LENGTH_MAX) ?? '*'}`
}

/** For example `Pub or Sub on Topic:orders`. */
export function permissionText({ actions, resource }: Permission, isHidden = false): string {
  const subject = isHidden ? `the ${resource.type.toLowerCase()} of this request` : resourceText(resource)
  return `${actions.join(' or ')} on ${subject}`
}
