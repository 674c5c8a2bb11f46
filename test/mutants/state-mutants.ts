/** Bugs in what keeps committed state loadable and the catalog from filling with age. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const STATE_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/machine/catalog/dangling.ts', null, [
    [
      'keeps the offsets of a deleted queue',
      'if (!queues.has(queue)) forgetPullOffset(state, group, queue)',
      'void queue',
    ],
  ]),
  ...mutantsOf('broker/machine/codec/command-reader.ts', null, [
    [
      'decodes the text of old entries differently than their leader',
      'level < STRICT_TEXT_LEVEL ?',
      'level < 0 ?',
    ],
  ]),
  ...mutantsOf('dledger/tables/floor-keeper.ts', null, [
    [
      'deletes the log below a state that does not load',
      'this.checkpoint.provenIndex >= firstRetained - 1 ? floor : undefined',
      'floor',
    ],
  ]),
  ...mutantsOf('broker/machine/catalog/reclaim-groups.ts', null, [
    ['reclaims a group that has a position', 'if (!ownQueues.includes(queue)) return false', 'void queue'],
  ]),
  ...mutantsOf('broker/classic/message-token.ts', null, [
    ['gives two messages of a late queue the same id', 'if (offset >= tokenOffsetsEnd(queue)) return 0n', ''],
  ]),
  ...mutantsOf('broker/machine/lease/holders.ts', null, [
    ['applies a repeated MQTT batch again', 'batch.sequence === fields.sequence + 1', 'batch.sequence > 0'],
  ]),
  ...mutantsOf('broker/machine/mqtt/shares.ts', null, [
    [
      'loses what the member of a share left unfinished',
      'share.fields.returned, ...unfinished]',
      'share.fields.returned]',
    ],
  ]),
  ...mutantsOf('broker/mqtt/mqtt-leader.ts', null, [
    ['admits MQTT sessions beyond their memory', '!this.#takeMemory(operation, conversion)', 'false'],
  ]),
]
