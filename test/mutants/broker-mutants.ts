/** Bugs of the broker's state machine that the oracles of the core ring find. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const BROKER_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/machine/queue/send.ts', 'broker', [
    ['stores a repeat again', 'if (sent !== undefined) {', 'if (sent !== undefined && i < 0) {'],
  ]),
  ...mutantsOf('broker/machine/consume/pop.ts', 'broker', [
    [
      'hands out what is held',
      'held.visibleAt > state.timeWithLeader || held.exhausted ||',
      'held.exhausted ||',
    ],
    ['takes acks of older deliveries', 'held.delivery === delivery.attempt && held', 'held'],
    [
      'forgets the row of a cursor',
      'consumer.cursor = end\n  state.rows.touch(consumer)',
      'consumer.cursor = end',
    ],
  ]),
  ...mutantsOf('broker/machine/timer/timer-commands.ts', 'broker', [
    ['fires before the time', 'isEarly || ', ''],
    ['fires again', 'timers.remove(timer)\n    if (topic', 'if (topic'],
  ]),
  ...mutantsOf('broker/machine/transaction/transactions.ts', 'broker', [
    ['commits what is rolled back', "if (resolution === 'commit') {", 'if (state.now >= 0) {'],
  ]),
]
