/** The trace steps of the AMQP commands. */
import { topicOfAddress } from '../../../base/amqp/names.ts'
import { unreachable } from '../../../base/assert.ts'
import type { Tracer } from '../tracer.ts'
import type { AmqpBatch, AmqpMaintain, Commit, Grant, Operation, Settle } from './operations.ts'

export function traceAmqpBatch(batch: AmqpBatch, tracer: Tracer): void {
  if (!tracer.isRepeat(batch)) for (const operation of batch.operations) traceOperation(operation, tracer)
}

export function traceAmqpMaintain({ steps }: AmqpMaintain, tracer: Tracer): void {
  for (const step of steps) {
    if (step.type === 'deleteSubscription') continue
    for (const connection of step.type === 'endHolder' ? step.connections : [step.connection])
      tracer.add({ type: 'disconnected', connection, isLost: true })
  }
}

function traceOperation(operation: Operation, tracer: Tracer): void {
  switch (operation.type) {
    case 'grant':
      return traceGrant(operation, tracer)
    case 'settle':
    case 'commit':
      return traceSettlements(operation, tracer)
    case 'close':
      return tracer.add({ ...operation, type: 'disconnected' })
    case 'attach':
      if (operation.source.mode === 'browser')
        tracer.add({ type: 'browsed', topic: topicOfAddress(operation.source.address) })
      return
    case 'open':
    case 'lookup':
    case 'detach':
    case 'createTemporary':
    case 'deleteTemporary':
    case 'send':
    case 'inspect':
    case 'explain':
    case 'nothing':
    case 'refused':
      return
    default:
      return unreachable(operation)
  }
}

function traceGrant({ connection, link, parts }: Grant, tracer: Tracer): void {
  const { queue, offset } = tracer
  for (const part of parts) {
    if (part.queue !== queue || part.passed.includes(offset)) continue
    const isNew = offset >= part.start && offset < part.end
    if ((isNew ? part.offsets : part.again).includes(offset))
      tracer.add({ type: 'granted', connection, link, isNew })
    else if (isNew || part.expired.includes(offset)) tracer.add({ type: 'dropped', connection, link, isNew })
  }
}

function traceSettlements({ type, connection, settlements }: Settle | Commit<unknown>, tracer: Tracer): void {
  const isTransacted = type === 'commit'
  for (const one of settlements)
    if (tracer.isAt(one))
      tracer.add({ type: 'settled', ...one, groupId: one.group, connection, isTransacted })
}
