/** The systemd units that only hosts with several broker groups have: a target for all servers, and the join. */
import { accessLines } from './backup-units.ts'
import {
  brokerUnitOf,
  type HostSet,
  endpointOf,
  NAMESRV_UNIT,
  SERVICE_USER,
  TARGET_UNIT,
} from './host-set.ts'
import { SANDBOX } from './systemd-units.ts'

/** Below /var/lib. systemd creates it for the service user. */
const STATE_DIRECTORY = 'dledger-join'
const DONE_PATH = `/var/lib/${STATE_DIRECTORY}/done`
const RETRY_SECONDS = 3

export function targetUnit(set: HostSet): string {
  const servers = [
    ...(set.nameServers === undefined ? [NAMESRV_UNIT] : []),
    ...set.groups.map(({ name }) => brokerUnitOf(set, name)),
  ]
  return [
    '[Unit]',
    'Description=dledger servers of this host',
    ...servers.map((server) => `Wants=${server}.service`),
    '',
    '[Install]',
    'WantedBy=multi-user.target',
    '',
  ].join('\n')
}

/**
 * Repeats `cluster join` until it succeeds, which needs every host, so one host suffices to run it. Rule: it never runs
 * after that. A later join would bring back a restored group without the operator, or fail forever on a removed one.
 */
export function joinUnit(set: HostSet, host: string): string {
  const endpoints = set.groups.map(({ ports }) => endpointOf(host, ports.client))
  const script = `until dledger-cli cluster join; do sleep ${RETRY_SECONDS}; done; touch ${DONE_PATH}; dledger-cli topic extend --all`
  return [
    '[Unit]',
    'Description=dledger join of the new broker groups',
    'Wants=network-online.target',
    'After=network-online.target nss-lookup.target',
    `PartOf=${TARGET_UNIT}`,
    `ConditionPathExists=!${DONE_PATH}`,
    '',
    '[Service]',
    'Type=exec',
    `User=${SERVICE_USER}`,
    `Group=${SERVICE_USER}`,
    `Environment=DLEDGER_ENDPOINTS=${endpoints.join(',')}`,
    ...accessLines(set),
    '# It waits for the other hosts, and then spreads the topics that were created meanwhile.',
    `ExecStart=sh -c '${script}'`,
    `StateDirectory=${STATE_DIRECTORY}`,
    '',
    SANDBOX,
    '',
    '[Install]',
    `WantedBy=${TARGET_UNIT}`,
    '',
  ].join('\n')
}
