/** The results that a later release has corrected on purpose. Every other difference from a release is a break. */
import type { Difference } from './compare.ts'

export interface Correction extends Difference {
  /** The releases that give the `older` value. */
  readonly releases: readonly string[]
  /** Words of the item in CHANGELOG.md that announces the correction. */
  readonly changelog: string
}

export const CORRECTED: readonly Correction[] = [
  {
    observation: 'http: an unsupported compression > result',
    releases: ['1.0.0'],
    older: 'status 400',
    newer: 'status 415',
    changelog: 'answers an unsupported compression with 415',
  },
  {
    observation: 'http: an event without data > result',
    releases: ['1.0.0'],
    older: 'status 400',
    newer: 'status 200',
    changelog: 'an event without data is accepted',
  },
  ...Object.entries({ 'a%20b': 'a b', '100%25': '100%', '%2525': '%25', 'caf%C3%A9': 'café' }).map(
    ([sent, decoded]) => ({
      observation: receivedSource(sent),
      releases: ['1.0.0'],
      older: sent,
      newer: decoded,
      changelog: 'are unquoted and percent-decoded, as its specification requires',
    }),
  ),
  {
    observation: 'spool: 5 MiB without a broker > result',
    releases: ['1.1.0'],
    older: 'returned',
    newer: 'DledgerError BAD_REQUEST, outcome none',
    changelog: "reported a body above the broker's limit as `spooled`",
  },
  ...['5MiB', '4194305'].map((size) => ({
    observation: `cli: produce orders --size ${size} > result`,
    releases: ['1.1.0'],
    older: 'exit code 1',
    newer: 'exit code 64',
    changelog: "`produce --size` above the broker's limit exits with 64 again",
  })),
  ...Object.entries({ 'team%2Fapp': 'team/app', 'team%2fapp': 'team/app', '"quoted"': 'quoted' }).map(
    ([sent, changed]) => ({
      observation: receivedSource(sent),
      releases: ['1.1.0'],
      older: changed,
      newer: sent,
      changelog: 'changed `ce-*` values that their sender had not encoded',
    }),
  ),
  {
    observation: "configuration: a master's broker.conf with brokerId=1 > result",
    releases: ['1.1.0'],
    older: 'exit code 78',
    newer: 'exit code 0',
    changelog: "A master's broker.conf may have a positive `brokerId`",
  },
]

function receivedSource(sent: string): string {
  return `http: ce-source ${sent}, received > body > messages > 0 > properties > ce-source`
}
