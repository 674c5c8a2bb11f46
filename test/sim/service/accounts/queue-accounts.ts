/** Records what enters each queue, and checks that a message leaves its topic only by a command that covers it. */
import { assert } from '../../../../src/base/assert.ts'
import { NO_GAPS, rangesOutside, type QueueExtent } from '../../../../src/base/gaps.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_LITE } from '../../../../src/broker/machine/catalog/topics.ts'
import type { Command, Pointer } from '../../../../src/broker/machine/commands.ts'
import { readStoredHeader } from '../../../../src/broker/machine/queue/stored-message.ts'
import type { MachineView } from '../../../../src/broker/machine/machine-view.ts'
import { keysIn } from '../clients/messages.ts'
import { deletesTopic, isHidden, isPurged } from './rules.ts'
import type { Copy, QueueAccount, Step } from './step.ts'

const SENDS: ReadonlySet<Command['type']> = new Set([
  'send',
  'sendToQueue',
  'appendStaged',
  'forward',
  'mqttBatch',
  'mqttMaintain',
  'amqpBatch',
])

export class QueueAccounts {
  /** The existing queues of all topics. */
  readonly all = new Map<number, QueueAccount>()
  readonly #entries: { readonly position: number; readonly data: Uint8Array }[] = []
  /** The number of delayed and half messages, by topic id. */
  #pending = new Map<number, number>()
  #serial = 0

  addEntry(position: number, data: Uint8Array): void {
    this.#entries.push({ position, data: new Uint8Array(data) })
  }

  append(
    machine: MachineView,
    { type }: Command,
    number: number,
    offset: number,
    { position, size }: Pointer,
  ): Copy {
    const queue = this.all.get(number) ?? this.#open(machine, number)
    const entry = this.#entries.findLast((one) => one.position <= position)
    const stored = entry?.data.subarray(position - entry.position).subarray(0, size)
    const header = stored && readStoredHeader(stored)
    assert(stored !== undefined && header !== undefined, 'a queue points to a committed message', {
      position,
    })
    assert(!isHidden(machine, queue), 'no message enters a queue that a shrink has hidden', {
      topic: queue.topic,
    })
    const isOrdered = header.messageType === MESSAGE_TYPE_FIFO || header.messageType === MESSAGE_TYPE_LITE
    const [key = ''] = keysIn(stored)
    const takenMs = (SENDS.has(type) ? header.storedAtMs : machine.now) + machine.setBackMs
    const copy = {
      key,
      takenMs,
      stored,
      position,
      offset,
      queue,
      serial: ++this.#serial,
      lane: isOrdered ? header.hash : undefined,
    }
    queue.copies.set(offset, copy)
    queue.nextOffset = offset + 1
    return copy
  }

  follow(step: Step): void {
    const { machine, command } = step
    this.#followRedrive(step)
    this.#followPending(step)
    for (const queue of this.all.values()) {
      const view = machine.queue(queue.queue)
      if (view !== undefined) this.#followGaps(step, queue, view)
      for (const end = view?.minOffset ?? queue.nextOffset; queue.minOffset < end; queue.minOffset++) {
        const { topic, minOffset: offset } = queue
        const isCovered =
          view === undefined ? deletesTopic(step, topic) : this.#mayRemove(step, queue, offset)
        assert(isCovered, 'a command removes only the messages that it covers', {
          topic,
          offset,
          by: command.type,
        })
      }
      if (view === undefined) this.all.delete(queue.queue)
    }
    for (const { queue, topicId } of machine.queues())
      if (!this.all.has(queue) && machine.topicById(topicId) !== undefined) this.#open(machine, queue)
  }

  #followGaps({ command }: Step, queue: QueueAccount, { gaps, minOffset }: QueueExtent): void {
    queue.isTrimmedWithGaps = queue.gaps.length > 0 && minOffset > queue.minOffset
    // This runs for every queue after every command, and few queues ever have a gap.
    if (gaps.length === 0 && queue.gaps.length === 0) return
    queue.justCut = gaps
      .flatMap(({ start, end }) => rangesOutside(queue.gaps, start, end))
      .flatMap(({ start, end }) => Array.from({ length: end - start }, (_, at) => start + at))
    queue.gaps = gaps
    for (const offset of queue.justCut) {
      const isCovered =
        command.type === 'trim' &&
        command.queues.some(
          (one) => one.queue === queue.queue && one.asGap === true && offset < one.minOffset,
        )
      assert(isCovered, 'only a trim cuts a gap, and only as far as it says', { topic: queue.topic, offset })
      queue.cut.add(offset)
    }
  }

  #open(machine: MachineView, queue: number): QueueAccount {
    const { queueId = 0, topicId = 0, minOffset = 0, nextOffset = 0 } = machine.queue(queue) ?? {}
    const topic = machine.topicById(topicId)?.name ?? ''
    const account = {
      queue,
      queueId,
      topicId,
      topic,
      minOffset,
      nextOffset,
      copies: new Map<number, Copy>(),
      cut: new Set<number>(),
      justCut: [],
      gaps: NO_GAPS,
      isTrimmedWithGaps: false,
    }
    this.all.set(queue, account)
    return account
  }

  #mayRemove({ command }: Step, queue: QueueAccount, offset: number): boolean {
    const copy = queue.copies.get(offset)
    if (copy?.isRedriven === true || queue.cut.has(offset) || isPurged(command, queue, offset)) return true
    return (
      command.type === 'trim' &&
      command.queues.some((one) => one.queue === queue.queue && one.asGap !== true && offset < one.minOffset)
    )
  }

  /** A redrive returns a prefix of the dead letters that it names and that are still there, each once. */
  #followRedrive({ machine, command, appended }: Step): void {
    if (command.type !== 'redrive' && command.type !== 'redriveSelected') return
    const { copies, cut, minOffset = 0 } = this.all.get(command.queue) ?? {}
    const offsets =
      command.type === 'redrive'
        ? command.items.map((_, at) => command.start + at)
        : command.items.map(({ offset }) => offset)
    const letters = offsets
      .filter((offset) => offset >= minOffset && cut?.has(offset) !== true)
      .flatMap((offset) => copies?.get(offset) ?? [])
    const prefix = `%RETRY%${machine.groupById(command.groupId)?.name}+`
    for (const { key, queue } of appended) {
      const letter = letters.find(({ isRedriven }) => isRedriven !== true)
      assert(
        letter?.key === key && queue.topic.startsWith(prefix),
        'a redrive returns a dead letter to its group',
        { key },
      )
      letter.isRedriven = true
    }
  }

  /** A delayed or half message stays pending until it enters a queue of its topic, or is withdrawn. */
  #followPending(step: Step): void {
    const { machine, command, appended } = step
    const pending = new Map(machine.timersByTopic)
    for (const [id, count] of machine.transactionsByTopic) pending.set(id, (pending.get(id) ?? 0) + count)
    let addedCount = appended.length
    for (const count of pending.values()) addedCount += count
    for (const [id, before] of this.#pending) {
      addedCount -= before
      const endedCount = before - (pending.get(id) ?? 0)
      const topic = endedCount > 0 ? machine.topicById(id)?.name : undefined
      if (topic === undefined || deletesTopic(step, topic)) continue
      const coveredCount =
        appended.filter(({ queue }) => queue.topicId === id).length + withdrawnCount(step, id)
      assert(endedCount <= coveredCount, 'a pending message enters its queue', { topic, by: command.type })
    }
    assert(
      addedCount >= acceptedCount(step) || acceptedCount(step) === 0,
      'an accepted message is queued or pending',
      { by: command.type },
    )
    this.#pending = pending
  }
}

function withdrawnCount({ command }: Step, topicId: number): number {
  if (command.type === 'recall') return Number(command.timer.topicId === topicId)
  if (command.type === 'purgeTimers')
    return command.timers.filter((timer) => timer.topicId === topicId).length
  return Number(command.type === 'endTransaction' && command.resolution !== 'commit')
}

function acceptedCount({ reply }: Step): number {
  return reply.type === 'sent' ? reply.messages.filter(({ repeated }) => !repeated).length : 0
}
