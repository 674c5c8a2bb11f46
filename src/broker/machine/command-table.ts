/** Joins the declarations of the broker machine's commands. Codecs, levels and dispatch derive from this table. */
import { assert } from '../../base/assert.ts'
import type { LogIndex } from '../../base/brand.ts'
import { choice, type Layout, list32, struct, U32, U64 } from '../../base/encoding/layout.ts'
import { ACCESS_COMMANDS } from './access/access-declarations.ts'
import { AMQP_COMMANDS } from './amqp/amqp-declarations.ts'
import { BULK_ITEM_KINDS } from './bulk/bulk-commands.ts'
import { bulkStep } from './bulk/bulk-step.ts'
import { CATALOG_COMMANDS } from './catalog/catalog-declarations.ts'
import { CLASSIC_COMMANDS } from './classic/classic-declarations.ts'
import { CLUSTER_COMMANDS } from './cluster/cluster-declarations.ts'
import { type CommandTable, indexByKind } from './codec/declaration.ts'
import type { Command, Reply } from './commands.ts'
import { CONSUME_COMMANDS } from './consume/consume-declarations.ts'
import { FORWARD_COMMANDS } from './forward/forward-declarations.ts'
import { GENERAL_COMMANDS } from './general-declarations.ts'
import { BULK_LEVEL } from './levels.ts'
import { LITE_COMMANDS } from './lite/lite-declarations.ts'
import { MQTT_COMMANDS } from './mqtt/mqtt-declarations.ts'
import { QUEUE_COMMANDS } from './queue/queue-declarations.ts'
import { RESEND_COMMANDS } from './resend/resend-declarations.ts'
import { RETENTION_COMMANDS } from './retention/retention-declarations.ts'
import type { MachineState } from './state.ts'
import { SUBSCRIPTION_COMMANDS } from './subscription/subscription-declarations.ts'
import { TIMER_COMMANDS } from './timer/timer-declarations.ts'
import { TRANSACTION_COMMANDS } from './transaction/transaction-declarations.ts'

const BULK_ITEMS = list32(struct({ kind: choice(BULK_ITEM_KINDS), groupId: U32, id: U32, detail: U64 }))

export const COMMANDS: CommandTable = {
  ...ACCESS_COMMANDS,
  ...AMQP_COMMANDS,
  ...CATALOG_COMMANDS,
  ...CLASSIC_COMMANDS,
  ...CLUSTER_COMMANDS,
  ...CONSUME_COMMANDS,
  ...FORWARD_COMMANDS,
  ...GENERAL_COMMANDS,
  ...LITE_COMMANDS,
  ...MQTT_COMMANDS,
  ...QUEUE_COMMANDS,
  ...RESEND_COMMANDS,
  ...RETENTION_COMMANDS,
  ...SUBSCRIPTION_COMMANDS,
  ...TIMER_COMMANDS,
  ...TRANSACTION_COMMANDS,
  // The last step of a bulk operation applies another command, so this declaration needs the table.
  bulkStep: {
    kind: 55,
    versions: [
      { level: BULK_LEVEL, layout: struct({ operation: U64 as Layout<LogIndex>, items: BULK_ITEMS }) },
    ],
    apply: (state, step, position, origin) =>
      bulkStep(state, step, (stored) => {
        const apply = COMMANDS_BY_KIND[COMMANDS[stored.type].kind]?.apply
        assert(typeof apply === 'function', 'a bulk command is decoded before it is applied')
        return apply(state, stored, position, origin)
      }),
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
}

export const COMMANDS_BY_KIND = indexByKind<Command, MachineState, Reply>(COMMANDS)
