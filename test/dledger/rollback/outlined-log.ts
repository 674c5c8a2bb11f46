/** Logs written as text, for comparing histories. */
import { logIndex, type Term, term } from '../../../src/base/brand.ts'
import { utf8 } from '../../../src/base/bytes.ts'
import { crc32 } from '../../../src/base/crc32.ts'
import type { OutlinedLog } from '../../../src/dledger/rollback/history.ts'

/** Each word is an entry: its term, and optionally a letter for its content. */
export function logOf(text: string, baseIndex = 0): OutlinedLog {
  const entries = text.split(' ')
  const termOf = (index: number): Term => term(Number.parseInt(entries[index - 1] ?? '0', 10))
  return {
    base: { index: logIndex(baseIndex), term: termOf(baseIndex) },
    lastIndex: logIndex(entries.length),
    termRuns: entries
      .map((_, at) => ({ first: logIndex(at + 1), term: termOf(at + 1) }))
      .slice(baseIndex)
      .filter((run, at) => at === 0 || run.term !== termOf(run.first - 1)),
    termOf,
    isIndexInMemory: () => true,
    headerCrcOf: (index) => crc32(utf8(entries.slice(0, index).join())),
  }
}
