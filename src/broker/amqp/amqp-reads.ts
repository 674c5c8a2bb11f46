/** The reads of `AmqpStore`, on any member of the broker group. */
import { type LogIndex, queueOffset } from '../../base/brand.ts'
import type { Clock } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import { type ChangeJournal, CHANGES_WAIT_MS } from '../lease/change-journal.ts'
import { type Link, WILDCARD_FEED } from '../machine/amqp/amqp-rows.ts'
import type { Receipt } from '../machine/amqp/operations.ts'
import { attemptOf } from '../machine/consume/claims/delivery-number.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { ReplicatedLog } from '../replicated-log.ts'
import type { AmqpStore, Changes, Outgoing } from './amqp-store.ts'
import { type LinkScanOptions, scanLink } from './link-scan.ts'
import { OutgoingPage } from './outgoing-page.ts'

export interface AmqpReadsOptions extends LinkScanOptions {
  readonly view: MachineView & { readonly appliedIndex: LogIndex }
  readonly log: Pick<ReplicatedLog, 'waitApplied'>
  readonly journal: ChangeJournal
  readonly clock: Clock
}

export function amqpReads(options: AmqpReadsOptions): Omit<AmqpStore, 'submit'> {
  const { log, journal, clock } = options
  const applied = (index: number, signal: Signal): Promise<void> => log.waitApplied(index as LogIndex, signal)
  return {
    async read({ index, receipts }, signal) {
      await applied(index, signal)
      return readReceipts(options, receipts)
    },

    async scan(request, signal) {
      await applied(request.index, signal)
      return scanLink(options, request)
    },

    async changes({ index, member }, signal) {
      await applied(index, signal)
      const endMono = clock.mono() + CHANGES_WAIT_MS
      for (let after = index; ;) {
        const changes = changesOf(options, member, journal.after(after))
        const isEmpty = changes.ready.length + changes.ended.length === 0 && changes.existing === undefined
        if (!isEmpty || signal.aborted || clock.mono() >= endMono) return changes
        after = changes.index
        await journal.next(endMono - clock.mono(), signal)
      }
    },
  }
}

async function readReceipts(
  options: AmqpReadsOptions,
  receipts: readonly Receipt[],
): Promise<(Outgoing | undefined)[]> {
  const { view, reader } = options
  const page = new OutgoingPage(view, options.settings.decodedBodyBytesMax)
  const messages: (Outgoing | undefined)[] = []
  for (const receipt of receipts) {
    if (page.isFull) break
    const { queue, offset, attempt } = receipt
    const exists = offset < (view.queue(queue)?.nextOffset ?? 0)
    const stored = exists ? await reader.read(queue, queueOffset(offset)) : undefined
    messages.push(stored && (await page.add(stored, Math.max(0, attemptOf(attempt) - 1), queue, offset)))
    if (stored !== undefined) count(options, receipt, stored)
  }
  return messages
}

/** Temporaries have no counters. */
function count({ view, traffic }: AmqpReadsOptions, receipt: Receipt, stored: Uint8Array): void {
  const delivery = { stored, attempt: attemptOf(receipt.attempt) }
  traffic.delivered(view.groupById(receipt.group)?.id, view.queue(receipt.queue)?.topicId ?? 0, [delivery])
}

function matchesAny(view: MachineView, { wildcard }: Link, feeds: ReadonlySet<number>): boolean {
  for (const feed of feeds)
    if (feed < 0 && wildcard?.matches(view.topicById(-feed)?.name ?? '') === true) return true
  return false
}

/** The member of an ended connection or link is no longer known, so every member learns of it. */
function changesOf(
  { view }: AmqpReadsOptions,
  member: string,
  ids: ReadonlySet<number> | undefined,
): Changes {
  const { amqp, appliedIndex: index } = view
  if (ids === undefined) {
    const holders = [...amqp.holders.values()].filter(({ fields }) => fields.member === member)
    const connections = holders.flatMap((holder) => [...holder.connections])
    const ready = connections.flatMap(({ links }) => Array.from(links, ({ id }) => id))
    return { index, ready, ended: [], existing: [...connections.map(({ id }) => id), ...ready] }
  }
  const ready: number[] = []
  const ended: number[] = []
  for (const link of amqp.byFeed.get(WILDCARD_FEED) ?? [])
    if (link.connection.holder.fields.member === member && matchesAny(view, link, ids)) ready.push(link.id)
  for (const id of ids) {
    for (const link of amqp.byFeed.get(id) ?? [])
      if (link.connection.holder.fields.member === member) ready.push(link.id)
    if (id > 0 && !amqp.temporaries.has(id)) ended.push(id)
  }
  return { index, ready, ended, existing: undefined }
}
