/** The summary that `data export` prints. */
import type { TopicCounts } from '../../backup/export-lacking.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import type { DirectoryExport } from '../../ops/data/export-directory.ts'
import { countText, listText } from '../../ops/format.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { type Column, tableText } from '../output/text-table.ts'

const NEVER_CARRIED = 'consumer positions, subscriptions, users and settings'
const COUNTS = [
  ['MISSING', 'missing'],
  ['CONSUMED', 'consumed'],
  ['DELAYED', 'delayed'],
  ['DEAD', 'deadLetters'],
  ['UNDECIDED', 'undecided'],
  ['PRESENT', 'present'],
  ['EXPIRED', 'expired'],
] as const
const COLUMNS: readonly Column<TopicCounts>[] = [
  { head: 'TOPIC', cell: ({ topic }) => topic, worth: 1 },
  ...COUNTS.map(([head, key]) => ({
    head,
    cell: (row: TopicCounts) => String(row[key]),
    worth: 1,
    right: true,
  })),
]

/** `connection` has the flags that reach the cluster, each after a space. */
export function exportText(result: DirectoryExport, connection: string): string {
  const { output, messages, recalls, topics, ledgers, notCarried } = result
  const sum = (key: 'consumed' | 'undecided' | 'shared' | 'beforeCut'): number =>
    topics.reduce((all, one) => all + (one[key] ?? 0), 0)
  const create = [...topics, ...ledgers].some(({ needsCreation }) => needsCreation) ? ' --create' : ''
  const entries = ledgers.reduce((all, { missing }) => all + missing, 0)
  const written = [
    countText(messages - recalls - entries - sum('shared'), 'message'),
    ...(entries > 0 ? [`${entries} ledger ${entries === 1 ? 'entry' : 'entries'}`] : []),
    ...(recalls > 0 ? [countText(recalls, 'recall')] : []),
  ]
  const lines = [
    topics.length > 0 && tableText(COLUMNS, topics),
    ...ledgers.map(
      ({ ledger, missing, present }) =>
        `Entries of ledger ${ledger}: ${missing} missing, ${present} present.`,
    ),
    ...ledgers.map(
      ({ ledger, omittedSnapshotIndex }) =>
        omittedSnapshotIndex !== undefined &&
        `Left out the snapshot of ledger ${ledger} at index ${omittedSnapshotIndex}. The cluster may lack the entries that it replaces, so keep this directory.`,
    ),
    `Wrote ${listText(written)} that the cluster lacks to ${output}.`,
    sum('shared') > 0 &&
      `The file also names the newer readers of ${countText(sum('shared'), 'delayed message')} that the cluster has.`,
    sum('beforeCut') > 0 &&
      `Left out ${countText(sum('beforeCut'), 'dead letter')} whose content is older than this copy. The cluster got the originals before the fork, but does not deliver expired ones.`,
    `The file cannot carry ${[...notCarried, NEVER_CARRIED].join('; ')}.`,
    sum('undecided') > 0 &&
      `${countText(sum('undecided'), 'open transaction')} will be left out. Set "undecided" to false in the lines that their producers committed.`,
    messages > 0 && `Send them: ${cliCommand()} produce --resend ${shellWord(output)}${create}${connection}`,
    sum('consumed') > 0 &&
      `Add --skip-consumed to leave out the ${sum('consumed')} that their consumers had finished.`,
  ]
  return lines.filter((line) => line !== false).join('\n')
}
