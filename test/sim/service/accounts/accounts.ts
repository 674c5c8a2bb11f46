/**
 * Accounts for the messages of every topic, whichever client sent them. The accounts see each command when the first member
 * applies it, so they know the order of racing clients and operators, and the outcome of every unanswered call.
 */
import { assert } from '../../../../src/base/assert.ts'
import { isDeleted } from '../../../../src/base/gaps.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import { decodeCommand } from '../../../../src/broker/machine/codec/command-decode.ts'
import { COMMAND_HEADER_BYTES } from '../../../../src/broker/machine/codec/command-encode.ts'
import type { Command, Reply } from '../../../../src/broker/machine/commands.ts'
import type { BrokerMachine } from '../../../../src/broker/machine/index.ts'
import type { AppendListener } from '../../../../src/broker/machine/rows/rows.ts'
import type { Cluster } from '../member/cluster.ts'
import { keysIn, messageKey } from '../clients/messages.ts'
import { ClientRequests } from './client-requests.ts'
import { ForwardAccounts } from './forward-accounts.ts'
import { GroupAccounts } from './group-accounts.ts'
import { LateReceipts } from './late-receipts.ts'
import { QueueAccounts } from './queue-accounts.ts'
import type { Step } from './step.ts'

/** Above the serial numbers of the clients that keep their own history. */
const FIRST_SERIAL = 800_000
/** A command that justifies no change. */
const NOTHING: Command = { type: 'advance' }

export class Accounts {
  readonly requests = new ClientRequests()
  readonly #cluster: Cluster
  readonly #queues = new QueueAccounts()
  readonly #forwards = new ForwardAccounts()
  readonly #groups: GroupAccounts
  readonly #late: LateReceipts
  /** How often a message was stored, by key. */
  readonly #storedCounts = new Map<string, number>()
  #keyCount = 0
  #appliedIndex: number | undefined
  #bulkCommand: Command = NOTHING

  constructor(cluster: Cluster) {
    this.#cluster = cluster
    this.#groups = new GroupAccounts(cluster, this.#queues.all, this.requests)
    this.#late = new LateReceipts(cluster)
  }

  /** Watches one process of a member, before it starts. */
  watch({ machine, receivers, operations }: Broker): void {
    const receive = receivers.receive.bind(receivers)
    receivers.receive = (groupId, topicId, request) => {
      this.requests.addReceive(groupId, request)
      return receive(groupId, topicId, request)
    }
    const ack = operations.ack.bind(operations)
    operations.ack = (request) => {
      this.requests.addAck(request.requestKey)
      return ack(request)
    }
    const apply = machine.apply.bind(machine)
    machine.apply = (meta, data) => {
      if (meta.index <= (this.#appliedIndex ?? 0)) return apply(meta, data)
      if (this.#appliedIndex === undefined)
        this.#follow({ machine, command: NOTHING, reply: { type: 'done' }, appended: [] })
      else
        assert(meta.index === this.#appliedIndex + 1, 'the accounts see every entry', { index: meta.index })
      this.#queues.addEntry(meta.position, data)
      const replies = apply(meta, data)
      this.#appliedIndex = meta.index
      return replies
    }
    this.#watchCommands(machine)
  }

  /** The keys ascend. */
  newKey(): string {
    return messageKey(FIRST_SERIAL + this.#keyCount++)
  }

  retainedKeys(topic: string): string[] {
    const queues = [...this.#queues.all.values()].filter((queue) => queue.topic === topic)
    const copies = queues.flatMap((queue) => [...queue.copies.values()])
    return copies.filter(({ offset, queue }) => !isDeleted(queue, offset)).map(({ key }) => key)
  }

  /** Call it before a send that is no retry, and call its result when that send is acknowledged. */
  sending(key: string, client: string): () => void {
    const before = this.#storedCounts.get(key) ?? 0
    return () => {
      assert((this.#storedCounts.get(key) ?? 0) > before, 'an acknowledged message was stored', {
        key,
        client,
      })
      this.#cluster.tally.add(`accounted: send of ${client}`)
    }
  }

  #watchCommands(machine: BrokerMachine): void {
    const applyCommand = machine['applyCommand'].bind(machine)
    const { rows } = machine['state']
    machine['applyCommand'] = (entry, start, end, position) => {
      if (machine.appliedIndex < (this.#appliedIndex ?? 0)) return applyCommand(entry, start, end, position)
      const appends: Parameters<AppendListener>[] = []
      // A machine has one listener for appends, which is the message index.
      const { onAppend } = rows
      rows.onAppend = (...append) => {
        appends.push(append)
        onAppend?.(...append)
      }
      const reply = applyCommand(entry, start, end, position)
      rows.onAppend = onAppend
      try {
        const bytes = new Uint8Array(entry.buffer, entry.byteOffset + start, end - start)
        const command = this.#commandOf(machine, bytes, reply)
        const appended = appends.map((append) => this.#queues.append(machine, command, ...append))
        const isDeferred =
          reply.type === 'sent' && reply.messages.some(({ timer, transaction }) => timer ?? transaction)
        const keys = isDeferred ? keysIn(bytes) : appended.map(({ key }) => key)
        for (const key of keys) this.#storedCounts.set(key, (this.#storedCounts.get(key) ?? 0) + 1)
        this.#follow({ machine, command, reply, appended })
      } catch (error) {
        this.#cluster.scheduler.fail(error)
      }
      return reply
    }
  }

  #commandOf({ level }: BrokerMachine, bytes: Uint8Array, reply: Reply): Command {
    if (reply.type === 'refused' || reply.type === 'part' || reply.type === 'changedMeanwhile') return NOTHING
    const [kind = 0, version = 0] = bytes
    const command = decodeCommand(kind, version, bytes.subarray(COMMAND_HEADER_BYTES), level)
    if (command.type === 'bulkStep') return this.#bulkCommand
    if (reply.type !== 'inProgress') return command
    if (reply.isOwn) this.#bulkCommand = command
    return NOTHING
  }

  #follow(step: Step): void {
    this.requests.follow(step)
    this.#queues.follow(step)
    this.#forwards.follow(step, this.#queues.all)
    this.#groups.follow(step)
    this.#late.follow(step)
  }
}
