/** The trace function of each command. */
import { COMMAND_KINDS } from './codec/command-encode.ts'
import type { Command } from './commands.ts'
import type { Tracer } from './tracer.ts'
import { traceAmqpBatch, traceAmqpMaintain } from './amqp/amqp-trace.ts'
import { traceCommitOffset, traceRequeue } from './classic/classic-trace.ts'
import {
  traceClaim,
  traceClaimRepeat,
  traceAck,
  traceExpire,
  traceChangeInvisible,
  traceRenew,
  traceRelease,
  traceReleaseClient,
  traceDeadLetter,
  traceForwardDead,
  traceResetOffsets,
  traceUpdateOffset,
} from './consume/consume-trace.ts'
import { traceNoteRepeats } from './dedupe/dedupe-trace.ts'
import { traceClaimInOrder } from './fifo/fifo-trace.ts'

type Trace<Traced> = ((command: Traced, tracer: Tracer) => void) | null

const TRACES: { readonly [Type in Command['type']]: Trace<Command & { readonly type: Type }> } = {
  createTopic: null,
  deleteTopic: null,
  createGroup: null,
  deleteGroup: null,
  contact: null,
  send: null,
  claim: traceClaim,
  ack: traceAck,
  changeInvisible: traceChangeInvisible,
  release: traceRelease,
  releaseClient: traceReleaseClient,
  renew: traceRenew,
  deadLetter: traceDeadLetter,
  advance: null,
  floor: null,
  trim: null,
  moveUp: null,
  mergeMoved: null,
  dropPages: null,
  activate: null,
  updateTopic: null,
  updateGroup: null,
  leaveTopic: null,
  claimInOrder: traceClaimInOrder,
  fire: null,
  recall: null,
  moveTimers: null,
  endTransaction: null,
  checkTransactions: null,
  moveTransactions: null,
  setGrace: null,
  reclaimGroups: null,
  noteRepeats: traceNoteRepeats,
  setLeases: null,
  updateOffset: traceUpdateOffset,
  forwardDead: traceForwardDead,
  resetOffsets: traceResetOffsets,
  redrive: null,
  claimRepeat: traceClaimRepeat,
  expire: traceExpire,
  redriveSelected: null,
  openLite: null,
  syncLite: null,
  dropLite: null,
  startForward: null,
  forward: null,
  stopForward: null,
  bulkStep: null,
  createUser: null,
  updateUser: null,
  deleteUser: null,
  setPolicy: null,
  deletePolicy: null,
  setBrokerGroup: null,
  updateBrokerGroup: null,
  forgetBrokerGroup: null,
  setPlacement: null,
  sendToQueue: null,
  requeue: traceRequeue,
  joinGroup: null,
  leaveGroup: null,
  setLocks: null,
  setProtocol: null,
  commitOffset: traceCommitOffset,
  deferChecks: null,
  setConsumeMode: null,
  setPopped: null,
  setQueueMapping: null,
  changeSettings: null,
  setNameValue: null,
  stageMessages: null,
  appendStaged: null,
  mqttBatch: null,
  mqttMaintain: null,
  amqpBatch: traceAmqpBatch,
  amqpMaintain: traceAmqpMaintain,
  compact: null,
  passFloor: null,
  purge: null,
  purgeTimers: null,
}

export const TRACED_KINDS: ReadonlySet<number> = new Set(
  Object.entries(COMMAND_KINDS).flatMap(([type, kind]) =>
    TRACES[type as Command['type']] === null ? [] : kind,
  ),
)

export function traceCommand(command: Command, tracer: Tracer): void {
  const trace = TRACES[command.type] as Trace<Command>
  trace?.(command, tracer)
}
