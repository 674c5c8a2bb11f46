/** Runs `produce --resend` and prints its result. */
import { BrokerError } from '../../base/errors.ts'
import { noteCoverage } from '../clients/cluster-scope.ts'
import { openInput } from '../input/byte-input.ts'
import { type CommonOptions, endpointsOf } from '../options/cli-options.ts'
import { progressFor } from '../output/progress.ts'
import { escapeCell, note, say } from '../output/terminal.ts'
import { countText } from '../../ops/format.ts'
import type { UnservedReader } from '../../ops/resend/reader-check.ts'
import { resend, type ResendResult } from '../../ops/resend/resend.ts'

const SHOWN_MESSAGES_MAX = 10
const SHARED_ADVICE =
  'the listed readers may miss delayed messages that the cluster already has. Move each consumer group back to before their due time with "group reset NAME --topic TOPIC --to-time TIME", and let each MQTT client subscribe again before that time. If that time has passed, publish the message again for each client that missed it. Everything else was sent: to confirm, repeat the command with --skip-absent-readers.'
const OTHER_GROUPS_ADVICE =
  'Another broker group may have lost readers that this file cannot name. Let the MQTT clients subscribe again, and then resend with --skip-absent-readers, the file of the home group last.'

export async function runResend(
  path: string,
  topic: string | undefined,
  options: CommonOptions &
    Readonly<Partial<Record<'create' | 'skipConsumed' | 'skipAbsentReaders' | 'allowDuplicates', true>>>,
): Promise<void> {
  const skipsConsumed = options.skipConsumed === true
  const result = await resend(
    {
      path,
      topic,
      addresses: endpointsOf(options).addresses,
      createsTopics: options.create === true,
      skipsConsumed,
      skipsAbsentReaders: options.skipAbsentReaders === true,
      allowsDuplicates: options.allowDuplicates === true,
    },
    { note, startProgress: () => progressFor(options), openInput, onCoverage: noteCoverage },
  )
  const { undecided, skipped, heldBack } = result
  if (undecided > 0)
    note(
      `warning: left out ${countText(undecided, 'open transaction')}. Set "undecided" to false in the lines that their producers committed.`,
    )
  say(
    options.json === true
      ? JSON.stringify({ ...result, skipped: skipsConsumed ? skipped : undefined })
      : resultText(result, skipsConsumed),
  )
  if (heldBack > 0) throw new BrokerError('ILLEGAL_OPERATION', adviceFor(result))
  if (options.skipAbsentReaders !== true && result.unserved.some(({ isShared }) => isShared === true))
    throw new BrokerError('ILLEGAL_OPERATION', SHARED_ADVICE)
}

function resultText(result: ResendResult, skipsConsumed: boolean): string {
  const { sent, present, expired, recalled, skipped, ledgerEntries, createdGroups, unserved } = result
  const others =
    (recalled > 0 ? `, ${recalled} recalled` : '') + (skipsConsumed ? `, ${skipped} skipped as consumed` : '')
  return [
    `Sent ${countText(sent, 'message')}; ${present} already present, ${expired} expired${others}.`,
    ...(ledgerEntries
      ? [`Ledger entries: ${ledgerEntries.appended} appended, ${ledgerEntries.present} already present.`]
      : []),
    ...createdGroups.map((name) => `Created consumer group ${name}, which was owed messages.`),
    ...unserved.map((reader) => escapeCell(unservedText(reader))),
  ].join('\n')
}

function unservedText(reader: UnservedReader): string {
  const { isAbsent, count, messages } = reader
  const shown = messages
    .slice(0, SHOWN_MESSAGES_MAX)
    .map(({ messageId, line }) => `${messageId} (line ${line})`)
  const rest = count > shown.length ? ', and the later lines that name it in "owedTo"' : ''
  return `${isAbsent ? 'Absent' : 'Waiting'}: ${readerText(reader)}, owed ${countText(count, 'message')}: ${shown.join(', ')}${rest}`
}

function readerText({ group, topic, clientId, filter, otherGroups }: UnservedReader): string {
  if (otherGroups) return 'the readers that only another broker group knew'
  if (group) return `consumer group ${group} of topic ${topic}`
  if (clientId) return `MQTT client ${clientId} with the filter ${filter}`
  return filter ? `the MQTT subscription ${filter}` : 'more MQTT clients than a line can name'
}

function adviceFor({ heldBack, unserved }: ResendResult): string {
  const steps = new Set(
    unserved
      .filter(({ isAbsent }) => isAbsent)
      .map(({ group, otherGroups }) => {
        if (group) return 'Let each absent consumer group read its topic once.'
        return otherGroups ? OTHER_GROUPS_ADVICE : 'Let each absent MQTT client connect and subscribe again.'
      }),
  )
  return `held back ${countText(heldBack, 'message')} for absent readers. ${[...steps].join(' ')} Then repeat the command. To give up on those readers, add --skip-absent-readers.`
}
