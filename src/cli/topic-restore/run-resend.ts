/** Runs `produce --resend` and prints its result. */
import { noteCoverage } from '../clients/cluster-scope.ts'
import { openInput } from '../input/byte-input.ts'
import { type CommonOptions, endpointsOf } from '../options/cli-options.ts'
import { progressFor } from '../output/progress.ts'
import { note, say } from '../output/terminal.ts'
import { countText } from '../../ops/format.ts'
import { resend } from '../../ops/topic-restore/resend.ts'

export async function runResend(
  path: string,
  topic: string | undefined,
  options: CommonOptions & { readonly create?: true; readonly skipConsumed?: true },
): Promise<void> {
  const skipsConsumed = options.skipConsumed === true
  const { sent, present, expired, undecided, skipped, ledgerEntries } = await resend(
    {
      path,
      topic,
      addresses: endpointsOf(options).addresses,
      createsTopics: options.create === true,
      skipsConsumed,
    },
    { note, startProgress: () => progressFor(options), openInput, onCoverage: noteCoverage },
  )
  if (undecided > 0)
    note(
      `warning: left out ${countText(undecided, 'open transaction')}. Set "undecided" to false in the lines that their producers committed.`,
    )
  say(
    options.json === true
      ? JSON.stringify({
          sent,
          present,
          expired,
          undecided,
          ...(skipsConsumed && { skipped }),
          ledgerEntries,
        })
      : `Sent ${countText(sent, 'message')}; ${present} already present, ${expired} expired${skipsConsumed ? `, ${skipped} skipped as consumed` : ''}.`,
  )
  if (options.json !== true && ledgerEntries !== undefined)
    say(`Ledger entries: ${ledgerEntries.appended} appended, ${ledgerEntries.present} already present.`)
}
