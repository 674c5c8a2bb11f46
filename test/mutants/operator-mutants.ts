/** Five faults that released versions had. Each mutant takes back the whole fix, and the operator's simulator must find it. */
import type { SourceEdit } from '../../jepsen-like/builds/sources.ts'
import type { Mutant } from './mutant.ts'

type EditText = readonly [file: string, from: string, to: string]

export const OPERATOR_MUTANTS: readonly Mutant[] = [
  reverted(
    'repeats a leftover restore by its old plan, and deletes the live data',
    [
      'restore/restore-journal.ts',
      '(journal) => journal?.groups.some(hasData)',
      '(journal) => journal !== undefined',
    ],
    [
      'restore/restore-jobs.ts',
      'plan: planRestore(',
      'plan: continued.find(({ group }) => group === survey.group.name) ?? planRestore(',
    ],
    ['restore/restore-members.ts', "plan.oldData[host] === 'deleted'", "plan.oldData[host] !== 'kept'"],
  ),
  reverted(
    'restores from an older copy beside the hosts that it does not list',
    ['restore/other-members.ts', 'if (others.length === 0) return', 'if (others.length >= 0) return'],
    [
      'record/claim-hosts.ts',
      'request.replaceRevision !== applied.revision',
      "request.replaceRevision !== applied.revision && !('from' in request)",
    ],
  ),
  reverted(
    'deploys to the hosts of another deployment',
    [
      'record/check-directory.ts',
      'if (foreign !== undefined) {',
      'if (foreign !== undefined && listed.length === 0) {',
    ],
    [
      'record/check-directory.ts',
      'if (foreign === undefined) continue',
      'if (foreign === undefined || sets.length > 0) continue',
    ],
  ),
  reverted(
    'fails over only the groups of an older copy',
    ['sites/deployed-sites.ts', 'withInstalledGroups(claim.deployment, claim.facts)', 'opened.deployment'],
    ['sites/deployed-sites.ts', 'if (left.length > 0)', 'if (left.length < 0)'],
  ),
  reverted(
    'takes a disk that is not mounted for a lost one',
    ['record/check-mounts.ts', 'if (faults.length > 0)', 'if (faults.length < 0)'],
    [
      'deploy/plan/plan-host.ts',
      "if (mount === '/' && !files.has(path)) return []",
      'if (!files.has(path)) return []',
    ],
  ),
]

/** The files are below `src/ops`. */
function reverted(bug: string, first: EditText, ...further: readonly EditText[]): Mutant {
  const editOf = ([file, from, to]: EditText): SourceEdit => ({ file: `ops/${file}`, from, to })
  return { bug, ...editOf(first), further: further.map(editOf), pitfall: null, simulated: 'operator' }
}
