/** Applies the commands of MQTT. `holders.ts` has the rules of a batch's number and lease. */
import { unreachable } from '../../../base/assert.ts'
import type { Reply } from '../commands.ts'
import { applyNumbered, endHolder } from '../lease/holders.ts'
import { isHomeGroup, takeRole, yieldRole } from '../lease/home-group.ts'
import { type MachineState, refused } from '../state.ts'
import type { Holder } from './mqtt-rows.ts'
import {
  DONE,
  type MqttBatch,
  type MqttCommand,
  type Operation,
  refusedAs,
  type Result,
  type Step,
  type StoredPublication,
} from './operations.ts'
import { publish, release } from './publish.ts'
import { relay, relayed, resumeRelay } from './relay.ts'
import { close, connect, discardWill, endConnection, endSession, evict, expireSession } from './sessions.ts'
import { progress, subscribe, suspend, unsubscribe } from './subscriptions.ts'

/** The command's byte arrays are views of the entry. `origin` plus their `byteOffset` is their position in the log. */
export function applyMqtt(state: MachineState, command: MqttCommand, origin: number): Reply {
  if (command.type === 'mqttBatch') return applyBatch(state, command, origin)
  for (const step of command.steps) applyStep(state, step, origin)
  return { type: 'done' }
}

function applyBatch(state: MachineState, batch: MqttBatch, origin: number): Reply {
  if (!isHomeGroup(state)) return refused('WRONG_BROKER_GROUP', 'this is not the home group')
  const results = applyNumbered(state, state.mqtt, batch, (holder) =>
    applyOperations(state, holder, batch, origin),
  )
  return results === undefined ? { type: 'changedMeanwhile' } : { type: 'mqttResults', results }
}

function applyOperations(state: MachineState, holder: Holder, batch: MqttBatch, origin: number): Result[] {
  const results: Result[] = []
  for (const operation of batch.operations) {
    const requires = operation.type === 'publish' ? operation.requires : undefined
    const required = requires === undefined ? undefined : results[requires]
    results.push(required?.type === 'refused' ? required : applyOperation(state, holder, operation, origin))
  }
  return results
}

function applyOperation(
  state: MachineState,
  holder: Holder,
  operation: Operation<StoredPublication>,
  origin: number,
): Result {
  if (operation.type === 'refused') return operation
  if (operation.type === 'connect') return connect(state, holder, operation, origin)
  const session = state.mqtt.byConnection.get(operation.connection)
  if (session?.fields.holder !== holder.id) return refusedAs('ended')
  switch (operation.type) {
    case 'close':
      return close(state, session, operation)
    case 'publish':
      return publish(state, session, operation, origin)
    case 'release':
      return release(state, session, operation)
    case 'repeat':
      return DONE
    case 'suspend':
      return suspend(state, session, operation)
    case 'subscribe':
      return subscribe(state, session, operation)
    case 'unsubscribe':
      return unsubscribe(state, session, operation)
    case 'progress':
      return progress(state, session, operation)
    default:
      return unreachable(operation)
  }
}

function applyStep(state: MachineState, step: Step, origin: number): void {
  const { mqtt, rows } = state
  switch (step.type) {
    case 'endHolder':
      return endHolder(state, mqtt.holders, step.holder, (holder) =>
        endConnections(state, holder, step.connections),
      )
    case 'expireSession':
    case 'deleteSession': {
      const session = mqtt.sessions.get(step.session)
      if (session === undefined) return
      return step.type === 'expireSession' ? expireSession(state, session) : endSession(state, session)
    }
    case 'discardWill': {
      const session = mqtt.sessions.get(step.session)
      if (session?.fields.will === step.will) discardWill(state, session)
      return
    }
    case 'denyWill': {
      const session = mqtt.sessions.get(step.session)
      if (step.will === 0 || session?.fields.will !== step.will) return
      session.fields.isWillDenied = step.isDenied
      return rows.touch(session)
    }
    case 'disconnect': {
      const session = mqtt.byConnection.get(step.connection)
      return session && evict(state, session, 'operator')
    }
    case 'deleteRetained': {
      const message = mqtt.held.get(step.message)
      if (message?.fields.isWill === false) mqtt.removeHeld(message)
      return
    }
    case 'takeRole':
      return takeRole(state, step.epoch)
    case 'yieldRole':
      return yieldRole(state)
    case 'relay':
      return relay(state, { ...step, overlap: { type: 'skip' }, check: 0 }, origin)
    case 'relayChecked':
      return relay(state, step, origin)
    case 'relayed':
      return relayed(state, step.end)
    case 'resumeRelay':
      return resumeRelay(state, step.progress)
    case 'moveHeld': {
      const message = mqtt.held.get(step.message)
      if (message?.fields.size !== step.stored.byteLength) return
      message.fields.position = origin + step.stored.byteOffset
      return rows.touch(message)
    }
    default:
      return unreachable(step)
  }
}

/** Returns how many connections the holder has left. */
function endConnections(state: MachineState, holder: Holder, connections: readonly number[]): number {
  for (const connection of connections) {
    const session = state.mqtt.byConnection.get(connection)
    if (session?.fields.holder === holder.id) endConnection(state, session)
  }
  return holder.sessions.size
}
