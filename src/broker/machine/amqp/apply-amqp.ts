/** Applies the commands of AMQP. `holders.ts` has the rules of a batch's number and lease. */
import { unreachable } from '../../../base/assert.ts'
import type { Reply } from '../commands.ts'
import { applyNumbered, endHolder } from '../lease/holders.ts'
import { isHomeGroup } from '../lease/home-group.ts'
import { type MachineState, refused } from '../state.ts'
import { inspect } from './addresses.ts'
import type { Holder } from './amqp-rows.ts'
import { endConnection, open } from './connections.ts'
import { grant } from './grant.ts'
import { attach, detach, lookup } from './links.ts'
import { type AmqpCommand, DONE, type Operation, refusedAs, type Result, type Step } from './operations.ts'
import { explain, settle } from './settle.ts'
import { endSubscription, isDeletable } from './subscriptions.ts'
import { createTemporary, deleteTemporary } from './temporaries.ts'
import { commit } from './transfers.ts'

/** The command's byte arrays are views of the entry. `origin` plus their `byteOffset` is their position in the log. */
export function applyAmqp(state: MachineState, command: AmqpCommand, origin: number): Reply {
  if (command.type === 'amqpMaintain') {
    for (const step of command.steps) applyStep(state, step)
    return { type: 'done' }
  }
  if (!isHomeGroup(state)) return refused('WRONG_BROKER_GROUP', 'this is not the home group')
  state.amqp.lost.expire(state.timeWithLeader)
  const results = applyNumbered(state, state.amqp, command, (holder) =>
    command.operations.map((operation) => applyOperation(state, holder, operation, origin)),
  )
  return results === undefined ? { type: 'changedMeanwhile' } : { type: 'amqpResults', results }
}

function applyOperation(state: MachineState, holder: Holder, operation: Operation, origin: number): Result {
  if (operation.type === 'nothing') return DONE
  if (operation.type === 'refused') return operation
  if (operation.type === 'open') return open(state, holder, operation)
  const connection = state.amqp.connections.get(operation.connection)
  if (connection?.holder !== holder) return refusedAs('ended', 'the connection has been ended')
  switch (operation.type) {
    case 'close':
      endConnection(state, connection, operation.isLost)
      return DONE
    case 'attach':
      return attach(state, connection, operation.source)
    case 'lookup':
      return lookup(state, connection, operation.subscription)
    case 'detach':
      return detach(state, connection, operation)
    case 'createTemporary':
      return createTemporary(state, connection, operation.kind)
    case 'deleteTemporary':
      return deleteTemporary(state, connection, operation.address)
    case 'grant':
      return grant(state, connection, operation)
    case 'settle':
      settle(state, connection, operation.settlements)
      return DONE
    case 'inspect':
      return inspect(state, operation)
    case 'explain':
      explain(state, connection, operation)
      return DONE
    case 'send':
      return commit(state, connection, { messages: [operation.message], settlements: [] }, origin)
    case 'commit':
      return commit(state, connection, operation, origin)
    default:
      return unreachable(operation)
  }
}

function applyStep(state: MachineState, step: Step): void {
  const { amqp } = state
  switch (step.type) {
    case 'endHolder':
      return endHolder(state, amqp.holders, step.holder, (holder) => {
        for (const id of step.connections) {
          const connection = amqp.connections.get(id)
          if (connection?.holder === holder) endConnection(state, connection, true)
        }
        return holder.connections.size
      })
    case 'disconnect': {
      const connection = amqp.connections.get(step.connection)
      return connection && endConnection(state, connection, true)
    }
    case 'deleteSubscription': {
      const subscription = amqp.subscriptions.get(step.subscription)
      if (subscription !== undefined && isDeletable(state, subscription)) endSubscription(state, subscription)
      return
    }
    default:
      return unreachable(step)
  }
}
