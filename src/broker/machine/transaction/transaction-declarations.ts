/** Declares the commands for transactions. */
import type { Millis } from '../../../base/brand.ts'
import { choice, list32, nullable, struct, U32 } from '../../../base/encoding/layout.ts'
import type { CommandTable } from '../codec/declaration.ts'
import { MILLIS, movedMessages, POSITION } from '../codec/fields.ts'
import { DEFERRED_CHECKS_LEVEL, FIRST_LEVEL } from '../levels.ts'
import { type MovedHalf, RESOLUTIONS } from './transaction-commands.ts'
import { checkTransactions, deferChecks, endTransaction, moveTransactions } from './transactions.ts'

const CHECKS = list32(struct({ transaction: POSITION, checks: U32, nextAt: nullable(MILLIS, 0 as Millis) }))
const MOVE_TRANSACTIONS = movedMessages(
  list32(struct({ transaction: POSITION, position: POSITION, size: U32 })),
  (item: MovedHalf) => ({ ...item, size: item.stored.byteLength }),
  ({ size: _size, ...head }, stored) => ({ ...head, stored }),
)

export const TRANSACTION_COMMANDS = {
  endTransaction: {
    kind: 34,
    versions: [
      {
        level: FIRST_LEVEL,
        layout: struct({ transaction: POSITION, topicId: U32, resolution: choice(RESOLUTIONS) }),
      },
    ],
    apply: endTransaction,
    // Retention rolls back transactions that are parked too long.
    diskSpace: 'frees',
    isBulk: false,
    isLazy: true,
    trace: null,
  },
  checkTransactions: {
    kind: 35,
    versions: [{ level: FIRST_LEVEL, layout: struct({ items: CHECKS }) }],
    apply: checkTransactions,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  deferChecks: {
    kind: 87,
    versions: [
      { level: DEFERRED_CHECKS_LEVEL, layout: struct({ nextAt: MILLIS, transactions: list32(POSITION) }) },
    ],
    apply: deferChecks,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  moveTransactions: {
    kind: 36,
    versions: [{ level: FIRST_LEVEL, layout: MOVE_TRANSACTIONS }],
    apply: moveTransactions,
    diskSpace: 'copies',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>
