/** Bugs in the relay, and in the switch, failover and return of a site. */
import { mutantsOf } from './mutant.ts'

export const SITE_MUTANTS = [
  ...mutantsOf('dledger/relay/reference-resolver.ts', null, [
    ['accepts records of another term from a relay', 'last?.term !== lastTerm', 'last === undefined'],
  ]),
  ...mutantsOf('admin/site-switch.ts', null, [
    [
      'switches sites with commands in flight',
      'await this.#catchUp(() => log.isSettled)',
      'await this.#catchUp(() => true)',
    ],
  ]),
  ...mutantsOf('dledger/membership/failover-plan.ts', null, [
    [
      'expects one half of a joint configuration to elect a leader',
      'quorums.every(isWon)',
      'quorums.some(isWon)',
    ],
  ]),
  ...mutantsOf('ops/sites/return-site.ts', null, [
    [
      'cuts an unsaved log if a shorter one can be exported',
      'others.some((one) => endOf(one) === endOf(best))',
      'others.length > 0',
    ],
  ]),
]
