/** Opens and ends connections. */
import { assert } from '../../../base/assert.ts'
import { NAME_BYTES_MAX } from '../../../base/amqp/amqp-limits.ts'
import { utf8 } from '../../../base/bytes.ts'
import { AMQP_LOST_CONNECTIONS_LEVEL } from '../levels.ts'
import type { MachineState } from '../state.ts'
import { Connection, type Holder } from './amqp-rows.ts'
import { endLink } from './links.ts'
import { type Open, refusedAs, type Result } from './operations.ts'
import { releaseAll } from './settle.ts'
import { tableRefusal } from './table-limits.ts'
import { endTemporary } from './temporaries.ts'

/**
 * Opens a connection. A conflicting connection with the same container id causes a refusal while its holder's lease is valid,
 * and is ended otherwise.
 */
export function open(state: MachineState, holder: Holder, operation: Open): Result {
  const { amqp } = state
  const { containerId, isSole, user, peerAddress } = operation
  if (utf8(containerId).length > NAME_BYTES_MAX)
    return refusedAs('invalid', `a container id has at most ${NAME_BYTES_MAX} bytes`)
  const same = amqp.byContainerId.get(containerId) ?? []
  const [first] = same
  const rivals = isSole || first?.fields.isSole === true ? [...same] : []
  if (rivals.some((rival) => rival.holder.fields.leaseDue > state.timeWithLeader))
    return refusedAs('inUse', `client id ${containerId} is in use`)
  const refusal = tableRefusal(state, 'connections', operation, rivals.length)
  if (refusal !== undefined) return refusal
  for (const rival of rivals) endConnection(state, rival, true)
  assert(!isSole || !amqp.byContainerId.has(containerId), 'a JMS client id has one connection')
  const fields = { holder: holder.id, containerId, isSole, user, peerAddress, openedAt: state.now }
  const connection = new Connection(amqp.takeId(), fields, holder)
  amqp.addConnection(connection)
  state.rows.touch(connection)
  return { type: 'opened', connection: connection.id }
}

export function endConnection(state: MachineState, connection: Connection, isLost: boolean): void {
  releaseAll(state, connection, isLost)
  for (const link of connection.links) endLink(state, link)
  for (const temporary of connection.temporaries) endTemporary(state, temporary)
  state.amqp.removeConnection(connection)
  if (isLost && state.level >= AMQP_LOST_CONNECTIONS_LEVEL)
    state.amqp.lost.record(state.amqp.takeId(), connection, state.timeWithLeader)
}
