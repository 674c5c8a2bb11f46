/** The entry point of the front end for the `dledger.v1` administration services. */
import { clusterWide } from '../../core/cluster-wide.ts'
import type { Core } from '../../core/core.ts'
import type { FrontEnd } from '../../core/front-end.ts'
import type { BackupGroup } from '../../rpc/generated/snapshot-types.ts'
import type { Method } from '../../rpc/service.ts'
import { openBackupRecorder } from '../backup/last-backup.ts'
import { describeMember } from '../status/describe-member.ts'
import { administrationRules } from './access-rules.ts'
import { accessMethods } from './access-service.ts'
import { adminMethods } from './admin-service.ts'
import { clientsMethods } from './clients-service.ts'
import { clusterRules } from './cluster-service.ts'
import { administrationOperations } from './cluster-wide.ts'
import { openGrowth } from './growth.ts'
import { membersMethods } from './members-service.ts'
import { MemberMonitor } from './monitor.ts'
import { queryMethods } from './query-service.ts'
import { quotasMethods } from './quotas-service.ts'
import { settingsMethods, withSettings } from './settings-service.ts'
import { snapshotMethods } from './snapshot-service.ts'
import { storageMethods } from './storage-service.ts'
import { transactionsMethods } from './transactions-service.ts'

/** How long a backup waits for its member to apply what the group has acknowledged. */
const CATCH_UP_MS_MAX = 10_000

const SERVICES = [
  'Admin',
  'Members',
  'Snapshots',
  'Query',
  'Quotas',
  'Clients',
  'Storage',
  'Transactions',
  'Access',
  'Settings',
  'Cluster',
  'Monitor',
]

export function adminFrontEnd(core: Core): FrontEnd {
  const { admin, broker } = core
  const growth = openGrowth(core)
  const monitor = new MemberMonitor(core)
  const ownGroup = [
    ...adminMethods(
      admin.broker,
      () => describeMember(core.facts()),
      () => withSettings(core.process.effectiveConfig(), broker.machine),
      core.process.metrics,
    ),
    ...clientsMethods(admin.clients),
    ...storageMethods(admin.storage),
    ...transactionsMethods(admin.transactions),
    ...accessMethods(admin.access),
    ...settingsMethods(admin.settings),
    ...queryMethods(core.queries.admin),
    ...membersMethods(admin.members),
  ]
  return {
    grpc: {
      names: SERVICES.map((name) => `dledger.v1.${name}`),
      methods: [
        ...clusterWide(ownGroup, administrationOperations(), core),
        ...quotasMethods(core),
        ...growth.methods,
        ...monitor.methods,
        ...backupMethods(core),
      ],
      rules: new Map([...administrationRules(broker.machine), ...clusterRules()]),
      statusPaths: ['/dledger.v1.Admin/DescribeMember'],
    },
    catalogChanged: () => monitor.catalogChanged(),
    run: (stop) => Promise.all([growth.run(stop), monitor.run(stop)]),
  }
}

function backupMethods(core: Core): readonly Method[] {
  const { admin, broker, storage, members, links, calls, clock, logger } = core
  const { identity } = storage.identity
  // A follower's log time stands still while the group is idle.
  const now = (): number => Math.max(broker.now(), clock.wall() - broker.clocks.state.offsetMs)
  const groups = (): BackupGroup[] =>
    [{ name: identity.group, members: members.members }, ...links.directory.groups.values()]
      .filter(({ name }, at) => at === 0 || name !== identity.group)
      .map((group) => ({ name: group.name, endpoints: group.members.map(({ client }) => client) }))
  return snapshotMethods(
    {
      freeze: () => broker.log.states.freeze(),
      log: storage.log,
      identity,
      members: () => members.members,
      clock,
    },
    broker.log.boundary,
    {
      hasLeader: () => broker.log.status.leader !== 0,
      caughtUp: () => admin.broker.caughtUp(AbortSignal.timeout(CATCH_UP_MS_MAX)),
      now,
      groups,
      record: openBackupRecorder({ view: broker.machine, log: broker.log, now, calls, logger }),
    },
  )
}
