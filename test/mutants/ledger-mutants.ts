/** Bugs of ledgers whose old entries are appended again. */
import { mutantsOf } from './mutant.ts'

export const LEDGER_MUTANTS = [
  ...mutantsOf('broker/machine/ledger/ledger.ts', null, [
    ['moves entries that were moved meanwhile', ' || page.lowestPosition !== lowestPosition', ''],
    ['moves a part of a page whose rest has left the memory', '(isFull && count !== page.count) || ', ''],
    ['forgets the row of what it moved', 'rows.touch(page)\n    if (isFull)', 'count\n    if (isFull)'],
    [
      'lets the log go that a younger page needs',
      'lowest === undefined || lowestPosition < lowest',
      'lowest === undefined',
    ],
  ]),
  ...mutantsOf('broker/machine/ledger/page.ts', null, [
    ['loses what came to a page after it was read', 'if (rest !== undefined) this.#addAll(rest)', ''],
  ]),
  ...mutantsOf('broker/machine/ledger/move-codec.ts', null, [
    ['gives a page the bytes of the one before', 'rawBytes += raw.byteLength', ''],
  ]),
]
