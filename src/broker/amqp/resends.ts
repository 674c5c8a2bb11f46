/**
 * Decides which AMQP sends can be resends. AMQP marks none, and an application may send one message twice, as a worker does
 * that returns a job to its queue. The key of a message therefore covers its connection, and a send is looked up only under
 * the lost connections of its client. A sole connection, as that of Qpid JMS, opens only after its predecessor has ended.
 */
import { viewOf } from '../../base/bytes.ts'
import type { Deduplicator, MixedSend } from '../dedupe/deduplicator.ts'
import type { Connection } from '../machine/amqp/amqp-rows.ts'
import type { Send, StoredTransfer } from '../machine/amqp/operations.ts'
import { keyAt, type MessageKey } from '../machine/dedupe/message-key.ts'
import type { MachineView } from '../machine/view.ts'
import { amqpPartOf } from '../message/amqp-part.ts'

/** A container id with more open connections is not searched. */
const CONTAINER_CONNECTIONS_MAX = 16
/** Further resends of one connection are stored. */
const RESENDS_PER_CONNECTION_MAX = 4_096
/** The annotation that the AMQP JMS mapping adds to every send. */
const JMS_ANNOTATION = 'x-opt-jms-dest'

/** What `storeTransfer` has combined with identity A and B by XOR. Both are 0 below `RESOURCES_LEVEL`. */
export interface IdentityParts {
  readonly connection: number
  readonly sectionsHash: number
}

export interface ResendsOptions {
  readonly view: MachineView
  readonly deduplicator: Pick<Deduplicator, 'hasFormerKeys'>
}

export class Resends {
  readonly #options: ResendsOptions
  /** Hashes of the keys that were dropped. A connection resends a message once, so a further copy is new. */
  readonly #dropped = new WeakMap<Connection, Set<number>>()

  constructor(options: ResendsOptions) {
    this.#options = options
  }

  /** The keys of the sends of one batch, and those that their originals would have. */
  keysOf(
    sends: readonly Send<StoredTransfer>[],
    identities: ReadonlyMap<Uint8Array, IdentityParts>,
  ): MixedSend[] {
    const { view, deduplicator } = this.#options
    const senders = new Map<Connection, Sender>()
    return sends.map(({ connection: id, message: { stored, topicId } }) => {
      const key = keyAt(viewOf(stored), 0, topicId)
      const parts = identities.get(stored)
      const connection = view.amqp.connections.get(id)
      if (parts === undefined || connection === undefined) return { key, originalKeys: [] }
      const sender = senders.get(connection) ?? senderOf(view, connection)
      senders.set(connection, sender)
      const originalKeys = sender.lost.map((lost) => key.xor(parts.connection ^ lost, 0))
      if (deduplicator.hasFormerKeys) originalKeys.push(key.xor(parts.connection, parts.sectionsHash))
      if (originalKeys.length === 0) return { key, originalKeys }
      const mayBeSentBack = sender.receives && !isOfJmsClient(connection, stored)
      const isNew = mayBeSentBack || sender.keys.has(key.low) || !this.#mayResend(connection, key)
      sender.keys.add(key.low)
      return { key, originalKeys: isNew ? [] : originalKeys }
    })
  }

  /** Call it once the send with this key has been answered as a resend. */
  dropped(connectionId: number, key: MessageKey): void {
    const connection = this.#options.view.amqp.connections.get(connectionId)
    if (connection === undefined) return
    this.#dropped.set(connection, (this.#dropped.get(connection) ?? new Set<number>()).add(key.low))
  }

  #mayResend(connection: Connection, key: MessageKey): boolean {
    const dropped = this.#dropped.get(connection)
    return dropped === undefined || (dropped.size < RESENDS_PER_CONNECTION_MAX && !dropped.has(key.low))
  }
}

/** A sending connection during one batch. */
interface Sender {
  /** The ids of the connections whose sends it may repeat. */
  readonly lost: readonly number[]
  /** Whether its container may have received the message that it sends. */
  readonly receives: boolean
  /** Hashes of the keys of its earlier sends in the batch. */
  readonly keys: Set<number>
}

function senderOf({ amqp }: MachineView, connection: Connection): Sender {
  const open = amqp.byContainerId.get(connection.fields.containerId) ?? new Set<Connection>()
  if (open.size > CONTAINER_CONNECTIONS_MAX) return { lost: [], receives: true, keys: new Set() }
  const receives = [...open].some(({ hasHadLink }) => hasHadLink)
  return { lost: amqp.lost.ofSameClient(connection), receives, keys: new Set() }
}

/** A JMS client gives every send a new message id, also that of a received message. Qpid JMS always asks to be sole. */
function isOfJmsClient({ fields }: Connection, stored: Uint8Array): boolean {
  const head = fields.isSole ? amqpPartOf(stored)?.head : undefined
  return head !== undefined && Buffer.from(head.buffer, head.byteOffset, head.length).includes(JMS_ANNOTATION)
}
