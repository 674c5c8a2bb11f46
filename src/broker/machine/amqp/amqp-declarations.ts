/** Declares the commands of AMQP. */
import { struct } from '../../../base/encoding/layout.ts'
import type { CommandTable } from '../codec/declaration.ts'
import { AMQP_EXPLAIN_INSPECT_LEVEL, AMQP_LEVEL } from '../levels.ts'
import { BATCH, STEPS } from './amqp-codec.ts'
import { traceAmqpBatch, traceAmqpMaintain } from './amqp-trace.ts'
import { applyAmqp } from './apply-amqp.ts'

export const AMQP_COMMANDS = {
  amqpBatch: {
    kind: 129,
    versions: [
      { level: AMQP_LEVEL, layout: BATCH },
      { level: AMQP_EXPLAIN_INSPECT_LEVEL, layout: BATCH },
    ],
    versionOf: ({ operations }) =>
      operations.some(({ type }) => type === 'explain' || type === 'inspect') ? 2 : 1,
    apply: (state, command, _position, origin) => applyAmqp(state, command, origin),
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: traceAmqpBatch,
  },
  amqpMaintain: {
    kind: 130,
    versions: [{ level: AMQP_LEVEL, layout: struct({ steps: STEPS }) }],
    apply: (state, command, _position, origin) => applyAmqp(state, command, origin),
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: traceAmqpMaintain,
  },
} satisfies Partial<CommandTable>
