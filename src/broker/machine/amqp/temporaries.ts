/** Creates, trims and deletes temporary queues and topics. */
import { assert } from '../../../base/assert.ts'
import { TEMPORARIES_PER_CONNECTION_MAX } from '../../../base/amqp/amqp-limits.ts'
import { temporaryAddress } from '../../../base/amqp/names.ts'
import { queueOffset } from '../../../base/brand.ts'
import { pageOf } from '../queue/consume-queue.ts'
import { addLightQueue, removeLightQueue } from '../queue/light-queue-lifecycle.ts'
import { trimQueue } from '../retention/floor.ts'
import type { MachineState } from '../state.ts'
import { type Connection, Temporary, type TemporaryFields } from './amqp-rows.ts'
import { DONE, refusedAs, type Result } from './operations.ts'
import { tableRefusal } from './table-limits.ts'

export const NO_TEMPORARY = refusedAs('notFound', 'the temporary destination does not exist')

export function createTemporary(
  state: MachineState,
  connection: Connection,
  kind: TemporaryFields['kind'],
): Result {
  const { amqp } = state
  if (connection.temporaries.size >= TEMPORARIES_PER_CONNECTION_MAX)
    return refusedAs(
      'limit',
      `a connection has at most ${TEMPORARIES_PER_CONNECTION_MAX} temporary destinations`,
    )
  const refusal = tableRefusal(state, 'temporaries', connection.fields)
  if (refusal !== undefined) return refusal
  const id = amqp.takeId()
  const address = temporaryAddress(id, connection.holder.fields.incarnation)
  const queue = addLightQueue(state)
  const fields = {
    connection: connection.id,
    kind,
    address,
    queue: queue.queue,
    cursor: 0,
    claims: new Map(),
  }
  const temporary = new Temporary(id, fields, connection, queue)
  amqp.addTemporary(temporary)
  state.rows.touch(temporary)
  return { type: 'created', address }
}

/** Deletes a temporary of this connection, and ends the links that read it. */
export function deleteTemporary(state: MachineState, connection: Connection, address: string): Result {
  const temporary = state.amqp.byAddress.get(address)
  if (temporary === undefined) return NO_TEMPORARY
  if (temporary.connection !== connection)
    return refusedAs('notAllowed', 'only the connection that created a temporary destination can delete it')
  endTemporary(state, temporary)
  if (temporary.fields.claims.size > 0) state.amqp.markLinksReady(connection)
  return DONE
}

export function endTemporary(state: MachineState, temporary: Temporary): void {
  state.amqp.removeTemporary(temporary)
  removeLightQueue(state, temporary.queue)
}

/**
 * Deletes the pointers that no link can read any more. A temporary topic is not trimmed while it has links, because the log
 * does not record their cursors.
 */
export function trimTemporary(state: MachineState, { fields, queue, links }: Temporary): void {
  const [firstOpen = fields.cursor] = fields.claims.keys()
  const end = fields.kind === 'topic' && links.size === 0 ? queue.nextOffset : firstOpen
  if (end <= queue.minOffset) return
  assert(end <= queue.nextOffset, 'a temporary is trimmed within its queue')
  trimQueue(state, queue, queueOffset(end))
  queue.dropPages(state.rows, pageOf(end))
}
