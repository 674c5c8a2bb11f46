/**
 * The names of a client that calls `setNamespaceV2`. Such a client sends plain names, and its namespace in a header field
 * of every request (RocketMQ `NamespaceRpcHook`). Pure.
 */
import { isBuiltInGroup, isSystemTopic } from '../../../base/text/system-names.ts'
import { qualify, unqualify } from '../../../base/text/namespaced-names.ts'
import type { Command } from '../codec/command.ts'

/** Every Java client has this producer group for its own use. */
export const INNER_PRODUCER_GROUP = 'CLIENT_INNER_PRODUCER'

/** Empty if the request states none. It is not checked. */
export function statedNamespace({ fields }: Pick<Command, 'fields'>): string {
  return fields['ns'] ?? ''
}

/** The broker's name for a client's topic, consumer group or producer group. */
export function storedName(namespace: string, name: string): string {
  return isCommon(name) ? name : qualify(namespace, name)
}

/** The inverse of `storedName`; `undefined` for a name outside the namespace. */
export function clientName(namespace: string, stored: string): string | undefined {
  return isCommon(stored) ? stored : unqualify(namespace, stored)
}

/** RocketMQ's own topics and groups belong to all namespaces. */
function isCommon(name: string): boolean {
  const group = name.replace(/^%(?:RETRY|DLQ)%/, '')
  return isSystemTopic(name) || isBuiltInGroup(group) || name === INNER_PRODUCER_GROUP
}
