/** Faults that the product has had. Each mutant takes back the whole fix, and the operator's simulator must find it. */
import type { SourceEdit } from '../../../jepsen-like/builds/sources.ts'
import type { Mutant } from './mutant.ts'

type EditText = readonly [file: string, from: string, to: string]

const MEMBERSHIP = 'dledger/membership'

export const OPERATOR_MUTANTS: readonly Mutant[] = [
  reverted(
    'repeats a leftover restore by its old plan, and deletes the live data',
    [
      'ops/restore/restore-journal.ts',
      '(journal) => journal?.groups.some(hasData)',
      '(journal) => journal !== undefined',
    ],
    [
      'ops/restore/restore-jobs.ts',
      'plan: planRestore(',
      'plan: continued.find(({ group }) => group === survey.group.name) ?? planRestore(',
    ],
    ['ops/restore/restore-members.ts', "plan.oldData[host] === 'deleted'", "plan.oldData[host] !== 'kept'"],
  ),
  reverted(
    'restores from an older copy beside the hosts that it does not list',
    ['ops/restore/other-members.ts', 'if (others.length === 0) return', 'if (others.length >= 0) return'],
    [
      'health/advice/table.ts',
      "when: { directory: 'outdated' },\n    refuses: APPLYING,",
      "when: { directory: 'outdated' },\n    refuses: DEPLOY,",
    ],
  ),
  reverted(
    'takes a member or a host that refuses for a lost one',
    ['ops/probe.ts', 'if (refusals.length === 0) return', 'if (refusals.length >= 0) return'],
    [
      'ops/situation/classify-hosts.ts',
      'if (refusals.length === 0) return',
      'if (refusals.length >= 0) return',
    ],
    // A host that cannot be locked has always stopped the command.
    ['ops/record/claim-hosts.ts', 'if (refusing.length > 0) return', 'if (refusing.length < 0) return'],
  ),
  reverted(
    'deploys to the hosts of another deployment',
    [
      'ops/situation/classify-directory.ts',
      'if (foreign !== undefined) return',
      'if (foreign !== undefined && listed.length === 0) return',
    ],
    [
      'ops/situation/classify-directory.ts',
      'if (foreign === undefined) continue',
      'if (foreign === undefined || deployment.sets.length > 0) continue',
    ],
  ),
  reverted(
    'fails over only the groups of an older copy',
    [
      'ops/sites/deployed-sites.ts',
      'withInstalledGroups(claim.deployment, claim.facts)',
      'opened.deployment',
    ],
    ['ops/sites/deployed-sites.ts', 'if (left.length > 0)', 'if (left.length < 0)'],
  ),
  reverted(
    'takes a disk that is not mounted for a lost one',
    ['ops/situation/classify-hosts.ts', 'if (faults.length === 0) return', 'if (faults.length >= 0) return'],
    [
      'ops/deploy/plan/plan-host.ts',
      "if (mount === '/' && stores === '' && !files.has(path)) return []",
      'if (!files.has(path)) return []',
    ],
  ),
  reverted(
    'lets two sites that have both failed over go on accepting writes',
    [`${MEMBERSHIP}/cluster-lineage.ts`, 'Math.max(1, seconds, ', 'Math.max(1, 0 * seconds, '],
    [`${MEMBERSHIP}/cluster-lineage.ts`, '? own.random > its.random', '? false'],
  ),
  reverted('ignores the failover of a standby that it has removed', [
    `${MEMBERSHIP}/epoch-fence.ts`,
    'if (supersedes(hello.clusterId, clusterId))',
    'if (supersedes(hello.clusterId, clusterId) && receiver.isMember(hello.fromId))',
  ]),
  reverted('changes nothing in a failover to a site that never heard of the previous one', [
    'ops/sites/fail-over.ts',
    'request.acceptDataLoss === true && isInDoubt(group)',
    "request.acceptDataLoss === true && isInDoubt(group) && group === ''",
  ]),
  reverted(
    'cannot return a site after a failover back that came before the return',
    [
      `${MEMBERSHIP}/divergence.ts`,
      'ancestors.includes(one.formerClusterId)',
      'one.formerClusterId === survey.clusterId',
    ],
    [
      'ops/sites/return-site.ts',
      'isListed(one, failovers) && divergenceOf(one, failovers) !== undefined',
      'isListed(one, failovers) || divergenceOf(one, failovers) === undefined',
    ],
  ),
  reverted('takes equal terms on two branches for a common history', [
    `${MEMBERSHIP}/divergence.ts`,
    'inheritedPart(survey, own)',
    'inheritedPart(survey, own.slice(own.length))',
  ]),
  reverted('lets a returned standby refuse the voter that has an id of its discarded branch', [
    `${MEMBERSHIP}/failover-member.ts`,
    'Object.entries(peers).filter(isSurviving)',
    'Object.entries(peers).filter((peer) => isSurviving(peer) || true)',
  ]),
  {
    ...reverted('advises setting aside the only copy, which an interrupted failover has fenced', [
      'ops/situation/classify-group.ts',
      'places.map(({ successorId }) => successorId)',
      'places.slice(0, 0).map(({ successorId }) => successorId)',
    ]),
    simulated: null,
  },
  reverted('refuses to finish an interrupted failover once the other site answers again', [
    'ops/sites/fail-over.ts',
    'leaders.delete(group)',
    'leaders.has(group)',
  ]),
  {
    ...reverted('returns the members of a serving group to an epoch that never started', [
      'ops/sites/return-site.ts',
      'isUnstarted(histories, await answers())',
      'isUnstarted(histories, (await answers()).slice(0, 0))',
    ]),
    simulated: null,
  },
  {
    ...reverted('leaves the operator to guess the site of an unfinished failover', [
      'ops/situation/classify-group.ts',
      'newest[0]?.site ?? view.failoverSite',
      'newest[-1]?.site ?? view.failoverSite',
    ]),
    simulated: null,
  },
]

/** The files are below `src`. */
function reverted(bug: string, first: EditText, ...further: readonly EditText[]): Mutant {
  const editOf = ([file, from, to]: EditText): SourceEdit => ({ file, from, to })
  return { bug, ...editOf(first), further: further.map(editOf), pitfall: null, simulated: 'operator' }
}
