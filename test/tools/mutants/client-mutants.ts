/** Broken promises of the public client that the client ring finds. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const CLIENT_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('client/calls/call.ts', 'client', [
    [
      'reports the outcome none for a call that is on its way',
      'this.#openAttempts > 0 ?',
      'this.#openAttempts > 1 ?',
    ],
  ]),
  ...mutantsOf('client/calls/sharing.ts', 'client', [
    ['gives a call the result of another in its request', 'indexes[at] ?? -1', 'indexes.at(-1 - at) ?? -1'],
  ]),
  ...mutantsOf('client/calls/members.ts', 'client', [
    ['leaves a channel open at the close', 'of all) channels.close()', 'of all.slice(1)) channels.close()'],
  ]),
  ...mutantsOf('client/consume/consumer-run.ts', 'client', [
    ['runs one handler more than the concurrency', '= options.concurrency', '= options.concurrency + 1'],
  ]),
  ...mutantsOf('client/consume/delivery.ts', 'client', [
    ['acknowledges a message whose handler has thrown', "return 'failed'", "return 'succeeded'"],
    ['starts a handler for an expired delivery', '>= this.validUntilMono', '>= this.validUntilMono + 60_000'],
  ]),
]
