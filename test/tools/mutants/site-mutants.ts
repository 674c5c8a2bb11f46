/** Reverted fixes of failovers, returns and switches that the site ring finds. */
import type { SourceEdit } from '../../../jepsen-like/builds/sources.ts'
import type { Mutant } from './mutant.ts'

type EditText = readonly [file: string, from: string, to: string]

const UNTIMED: EditText = [
  'dledger/membership/cluster-lineage.ts',
  'Math.max(1, seconds, ',
  'Math.max(1, 0 * seconds, ',
]

export const SITE_MUTANTS: readonly Mutant[] = [
  reverted('leaves two sites active that have both failed over', UNTIMED, [
    'dledger/membership/cluster-lineage.ts',
    '? own.random > its.random :',
    '? false :',
  ]),
  reverted('keeps a site active that has removed the standby which then failed over', [
    'dledger/peers/listener.ts',
    "    const about = { peer: hello.fromId, channel: 'raft', direction: 'in', refused: 'own' } as const",
    "    if (!this.#owner.isMember(hello.fromId)) return\n    const about = { peer: hello.fromId, channel: 'raft', direction: 'in', refused: 'own' } as const",
  ]),
  reverted('finds no fork for the site that a fail-back has superseded', [
    'dledger/membership/divergence.ts',
    'ancestors.includes(one.formerClusterId)',
    'one.formerClusterId === survey.clusterId',
  ]),
  reverted('lets the older failover win over one to a site that never heard of it', [
    'ops/sites/fail-over.ts',
    'request.acceptDataLoss === true && isInDoubt(group)',
    'request.acceptDataLoss === false && isInDoubt(group)',
  ]),
  reverted('lets a returned standby refuse the voter to which both branches gave one id', [
    'dledger/membership/failover-member.ts',
    'Object.entries(peers).filter(isSurviving)',
    'Object.entries(peers)',
  ]),
  reverted(
    'lets the stalest group delete a newer topic after a failover',
    [
      'cluster/growth/freshness.ts',
      'isRecovered(group) ? (group.forkTimeMs ?? 0) : group.restoredStateMs',
      'isRecovered(group) ? 1e15 : group.restoredStateMs',
    ],
    ['cluster/growth/freshness.ts', 'return mayPrevail && isRecreated', 'return false && isRecreated'],
    [
      'cluster/growth/catch-up.ts',
      'isOutdated(inventory) && !mayHoldMessages(copy)',
      'isOutdated(inventory)',
    ],
  ),
  reverted('loses the relayed commands of an offline device in a failover', [
    'broker/machine/mqtt/relay.ts',
    'if (progress !== undefined && !isHomeGroup(state))',
    'if (progress !== undefined && end < 0)',
  ]),
  reverted('stalls both sites when the link is cut during a switch', [
    'admin/member-changes.ts',
    'mayAbandon: true',
    'mayAbandon: false',
  ]),
  reverted('leaves ledger entries out of the file of a return', [
    'backup/export-messages.ts',
    'if (!this.#isObserving) return',
    'if (size >= 0) return',
  ]),
  reverted(
    'lets a classic consumer skip messages after it has committed below a fork',
    [
      'broker/classic/offset-fences.ts',
      '    const safeOffset = stored ?? commonEnd',
      '    if (groupId !== undefined && (view.pullOffset(groupId, number)?.storedAt ?? 0) > (forks.at(-1)?.time ?? Infinity)) return undefined\n    const safeOffset = stored ?? commonEnd',
    ],
    ['broker/classic/offset-fences.ts', 'isRecent ? queue.minOffset : commonEnd', 'commonEnd'],
  ),
]

/** The files are below `src`. */
function reverted(bug: string, first: EditText, ...further: readonly EditText[]): Mutant {
  const editOf = ([file, from, to]: EditText): SourceEdit => ({ file, from, to })
  return { bug, ...editOf(first), further: further.map(editOf), pitfall: null, simulated: 'sites' }
}
