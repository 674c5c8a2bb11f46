/** The entry point of the front end for the `dledger.v1` administration services. */
import { clusterWide } from '../../core/cluster-wide.ts'
import type { Core } from '../../core/core.ts'
import type { FrontEnd } from '../../core/front-end.ts'
import type { Method } from '../../rpc/service.ts'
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
import { settingsMethods, withSettings } from './settings-service.ts'
import { snapshotMethods } from './snapshot-service.ts'
import { storageMethods } from './storage-service.ts'
import { transactionsMethods } from './transactions-service.ts'

const SERVICES = [
  'Admin',
  'Members',
  'Snapshots',
  'Query',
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

function backupMethods({ broker, storage, members, clock }: Core): readonly Method[] {
  return snapshotMethods(
    {
      freeze: () => broker.log.states.freeze(),
      log: storage.log,
      identity: storage.identity.identity,
      members: () => members.members.map(({ id }) => id),
      clock,
    },
    broker.log.boundary,
  )
}
