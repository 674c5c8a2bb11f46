/** Renders the table of docs/stability.md from the record of the full run. `npm run generate` writes it. */
import { table, withGenerated } from '../../support/source/generated-tables.ts'
import { textOf } from '../../support/tree.ts'

export const REFERENCE_PATH = 'docs/stability.md'

/** The parts of the full run that prove each feature. */
export const PROOFS: Readonly<Record<string, readonly string[]>> = {
  'Consensus, durability and repair': ['sim', 'jepsen', 'guest', 'host-faults'],
  'Membership changes, name servers, forwards': ['jepsen', 'integration'],
  'Half-working links': ['sim-network', 'jepsen'],
  'Cloned and reverted members': ['sim-machines', 'jepsen'],
  'gRPC: normal, FIFO, delayed, transactional': ['sim-service', 'jepsen', 'interop'],
  'Filters, priorities, lite topics, quotas': ['sim-service', 'interop'],
  'Classic clients': ['sim-service', 'jepsen-protocols', 'classic', 'differential', 'failover'],
  HTTP: ['soak', 'http'],
  MQTT: ['sim-service', 'jepsen-protocols', 'mqtt', 'programs'],
  JMS: ['sim-service', 'jepsen-protocols', 'jms', 'programs'],
  Ledgers: ['sim-ledger', 'jepsen', 'jepsen-stores', 'integration'],
  'Retention and full disks': ['sim-service', 'jepsen', 'jepsen-space', 'integration'],
  'Kept messages': ['sim-delivery', 'soak', 'integration', 'upgrade'],
  'Backup and restore': ['sim-service', 'jepsen', 'jepsen-restores', 'procedures', 'object-storage'],
  'Several broker groups': ['sim-service', 'sim-delivery', 'jepsen-groups', 'interop-groups'],
  'A second site': ['sim-sites', 'sim-operator-sites', 'jepsen-switches', 'jepsen-failovers', 'integration'],
  'Access control': ['sim-directed', 'jepsen', 'interop'],
  TLS: ['jepsen', 'integration', 'interop', 'deployed'],
  'Rolling upgrades': ['jepsen', 'upgrade', 'upgrade-classic'],
  'Deployment with systemd': ['sim-operator', 'lab-1', 'lab-2', 'lab-3', 'lab-4'],
  Containers: ['compose', 'kubernetes', 'kubelet'],
  'Migration from Apache RocketMQ': ['migration'],
  'Console, queries, metrics and alerts': ['sim-service', 'sim-diagnosis', 'browser', 'prometheus'],
  'TypeScript client': ['sim-client', 'jepsen', 'integration'],
}

const KINDS = ['Simulation', 'Chaos runs', 'Real programs'] as const
export const NOT_PASSED = '†'

type CheckResults = Readonly<Record<string, { readonly result: string } | undefined>>

export function withCurrentTables(
  page: string,
  record = JSON.parse(textOf('release-checks.json')) as CheckResults,
): string {
  const textOfPart = (part: string): string =>
    `\`${part}\`${record[part]?.result === 'passed' ? '' : NOT_PASSED}`
  const rows = Object.entries(PROOFS).map(([feature, parts]) => [
    feature,
    ...KINDS.map((kind) =>
      parts
        .filter((part) => kindOf(part) === kind)
        .map(textOfPart)
        .join(', '),
    ),
  ])
  return withGenerated(page, { proofs: table(['Feature', ...KINDS], rows) })
}

function kindOf(part: string): (typeof KINDS)[number] {
  if (part.startsWith('sim')) return 'Simulation'
  return part.startsWith('jepsen') || part === 'soak' ? 'Chaos runs' : 'Real programs'
}
