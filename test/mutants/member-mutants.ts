/** Bugs of who belongs to the group: configurations in the log, admission, and changes of the members. */
import { mutantsOf } from './mutant.ts'

export const MEMBER_MUTANTS = [
  ...mutantsOf('member/memory/idle-release.ts', null, [
    ['collects garbage in a short pause of the load', 'this.#dueMono = now + QUIET_MS', ''],
    ['blocks the thread to collect a large heap', 'if (process.sample().heapBytes <= HEAP_BYTES_MAX) ', ''],
  ]),
  ...mutantsOf('config/broker-conf.ts', null, [
    ['drops the quotes from the path of a directory that holds data', 'kept.includes(key) ? value : ', ''],
  ]),
  ...mutantsOf('broker/machine/cluster/apply-cluster.ts', null, [
    [
      'stores a group name with @ that older members refuse',
      'state.level < AT_SIGN_NAMES_LEVEL &&',
      'false &&',
    ],
  ]),
  ...mutantsOf('member/leader-priorities.ts', null, [
    ['gives a replacement no leader priority', ' ?? this.#configured.get(peer)', ''],
  ]),
  ...mutantsOf('broker/retention/disk-guard.ts', null, [
    ['counts all free space of a shared disk as its own', 'freeBytes / this.#sharedBy', 'freeBytes'],
  ]),
  ...mutantsOf('ops/restart/rolling-restart.ts', null, [
    ['hands the leadership to a learner before a restart', " && ['voter', ''].includes(role)", ''],
    [
      'restarts the next member before the last one has stopped',
      'status.uptimeMs < checkedMs - startedMs',
      'true',
    ],
  ]),
  ...mutantsOf('dledger/log/log-index.ts', null, [
    [
      'remembers the configuration of a record that was cut',
      'while ((this.#configurations.at(-1)?.index ?? 0) >= index) this.#configurations.pop()',
      '',
    ],
    [
      'forgets who belongs to the group with the segment that told it',
      'configuration: this.#configurations.findLast(({ index }) => index <= before) ?? null',
      'configuration: null',
    ],
  ]),
  ...mutantsOf('dledger/log/log-store.ts', null, [
    [
      'gives the machine a configuration for commands',
      'if (this.isConfiguration(index)) return NO_COMMANDS',
      '',
    ],
  ]),
  ...mutantsOf('dledger/membership/known-members.ts', null, [
    ['lets in who was removed', "return isSure ? 'removed' : 'stranger'", "return 'newcomer'"],
    [
      'removes for good on the word of a peer',
      'this.#isCommitted && this.#learned === null',
      'this.#isCommitted',
    ],
  ]),
  ...mutantsOf('dledger/membership/peer-admission.ts', null, [
    [
      'lets in another folder than the member joined with',
      "if (folder === '' || folder === folderId) return null",
      'return null',
    ],
  ]),
  ...mutantsOf('broker/activation.ts', null, [
    [
      'uses new formats while a member is away',
      'levels.levelOf(peer) ?? 0',
      'levels.levelOf(peer) ?? NEWEST_LEVEL',
    ],
    [
      'logs what older programs do not know',
      'if (needed <= level) return null',
      'if (needed > 0) return null',
    ],
  ]),
  ...mutantsOf('admin/member-changes.ts', null, [
    ['gives the id of a member twice', 'if (id <= highestId) {', 'if (id < 1) {'],
    ['removes whom the others cannot do without', 'this.#checkAlive(target.voters)', ''],
    ['makes no voter of a learner that a former leader added', 'if (leading) this.#promotions.start()', ''],
  ]),
]
