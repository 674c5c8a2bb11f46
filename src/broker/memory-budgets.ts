/** The refusals and warnings of the memory budgets whose use is estimated from the state (`table-memory.ts`). */
import { Reader } from '../base/bytes.ts'
import { BrokerError } from '../base/errors.ts'
import { LIMIT_WARNING_SHARE } from '../base/limits.ts'
import { MQTT_DEFAULT_TOPIC } from '../base/mqtt/names.ts'
import { COMMAND_HEADER_BYTES, COMMAND_KINDS, type EncodedCommand } from './machine/codec/command-encode.ts'
import type { TopicId } from './machine/commands.ts'
import type { MachineView } from './machine/machine-view.ts'
import type { EstimatedBudget, PendingOwner } from './machine/view.ts'

const TEXTS: Readonly<Record<EstimatedBudget, { readonly holders: string; readonly remedy: string }>> = {
  catalogBytes: { holders: 'topics, lite topics and consumer groups', remedy: 'delete unused ones' },
  pendingBytes: {
    holders: 'delayed messages, open transactions and ledgers',
    remedy: 'purge a topic or trim a ledger',
  },
}

/** Throws LIMIT_REACHED unless a topic may get more timers and open transactions, or a ledger more entries. */
export function requirePendingMemory(view: MachineView, owner: PendingOwner): void {
  if (view.hasPendingMemory(owner)) return
  throw new BrokerError('LIMIT_REACHED', describe('pendingBytes', view.memoryShare('pendingBytes')))
}

/** Throws LIMIT_REACHED unless a topic may get `count` more lite topics. */
export function requireLiteMemory(view: MachineView, topicId: TopicId, count: number): void {
  if (view.hasLiteMemory(topicId, count)) return
  throw new BrokerError('LIMIT_REACHED', describe('catalogBytes', view.memoryShare('catalogBytes')))
}

/** Refuses a new topic, lite topic or consumer group. Only the share of its user limits the positions of an existing group. */
export function catalogRefusal(view: MachineView, { chunks: [head] }: EncodedCommand): BrokerError | null {
  return head !== undefined && createsName(view, head) ? fullCatalogRefusal(view) : null
}

/** Refuses any growth of the catalog if its budget is used up. */
export function fullCatalogRefusal(view: MachineView): BrokerError | null {
  const share = view.memoryShare('catalogBytes')
  return share < 1 ? null : new BrokerError('LIMIT_REACHED', describe('catalogBytes', share))
}

/** For `status`: the budgets that are nearly used up. */
export function budgetWarnings(view: MachineView): string[] {
  return (['catalogBytes', 'pendingBytes'] as const).flatMap((budget) => {
    const share = view.memoryShare(budget)
    return share < LIMIT_WARNING_SHARE ? [] : [describe(budget, share)]
  })
}

function createsName(view: MachineView, command: Uint8Array): boolean {
  const kind = command[0]
  const isGroup = kind === COMMAND_KINDS.createGroup || kind === COMMAND_KINDS.contact
  if (!isGroup && kind !== COMMAND_KINDS.createTopic) return kind === COMMAND_KINDS.openLite
  const name = new Reader(command, COMMAND_HEADER_BYTES).text16()
  // A refusal of this one topic would fail a whole batch of MQTT operations.
  if (!isGroup && name === MQTT_DEFAULT_TOPIC) return false
  return (isGroup ? view.group(name) : view.topic(name)) === undefined
}

function describe(budget: EstimatedBudget, share: number): string {
  const { holders, remedy } = TEXTS[budget]
  return `${holders} use ${Math.floor(100 * share)}% of their share of the group's smallest memory limit: ${remedy}, or raise the limit`
}
