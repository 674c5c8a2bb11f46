/** The systemd timer that backs up the cluster, and its service. Every host gets them; the operator enables one. */
import {
  allHostsOf,
  BROKER_UNIT,
  type HostSet,
  endpointOf,
  isShared,
  neighborsOf,
  SECRET_FILES,
  SECRETS_DIRECTORY,
  SERVICE_USER,
  TARGET_UNIT,
} from './host-set.ts'
import { SANDBOX } from './systemd-units.ts'

export const BACKUP_DIRECTORY = '/var/lib/dledger-backups'
/** Gives a new directory or disk to the service user. `StateDirectory` would fail where NFS refuses root's `chown`. */
const PREPARE = `mkdir -p ${BACKUP_DIRECTORY} && cd ${BACKUP_DIRECTORY} && [ -O . ] && chown -R ${SERVICE_USER}: . && chmod 700 .`

export const BACKUP_TIMER = `[Unit]
Description=dledger backup every 15 minutes

[Timer]
OnCalendar=*:0/15
Persistent=true

[Install]
WantedBy=timers.target
`

/** Its settings are variables, which `systemctl edit` can override one by one. */
export function backupUnit(set: HostSet, host: string): string {
  const nearestFirst = [...new Set([...neighborsOf(set, host), ...allHostsOf(set)])]
  const endpoints = set.groups.flatMap(({ ports }) =>
    nearestFirst.map((one) => endpointOf(one, ports.client)),
  )
  return [
    '[Unit]',
    'Description=dledger incremental backup of the cluster',
    'Wants=network-online.target',
    `After=network-online.target nss-lookup.target ${isShared(set) ? TARGET_UNIT : `${BROKER_UNIT}.service`}`,
    `RequiresMountsFor=${BACKUP_DIRECTORY}`,
    '',
    '[Service]',
    'Type=oneshot',
    `User=${SERVICE_USER}`,
    `Group=${SERVICE_USER}`,
    `Environment=DLEDGER_ENDPOINTS=${endpoints.join(',')}`,
    ...accessLines(set),
    'Environment=KEEP=7d',
    `Environment=TARGET=${BACKUP_DIRECTORY}`,
    '# HTTPS_PROXY and NO_PROXY for object storage. Every user could read a password in an Environment line.',
    'EnvironmentFile=-/etc/dledger-backup/proxy.env',
    `ExecStartPre=-+sh -c '${PREPARE}'`,
    `ExecStart=dledger-cli snapshot backup \${TARGET} --keep \${KEEP}`,
    `ReadWritePaths=-${BACKUP_DIRECTORY}`,
    '# The timer starts no backup while one runs, so a hung backup must end.',
    'TimeoutStartSec=12h',
    'Nice=10',
    '',
    SANDBOX,
    '',
  ].join('\n')
}

/** The lines with which a unit runs `dledger-cli` as the first user. */
export function accessLines({ security }: HostSet): string[] {
  if (security === 'open') return []
  return [
    `Environment=DLEDGER_PROFILE=${SECRETS_DIRECTORY}/${SECRET_FILES.firstUser}`,
    `Environment=DLEDGER_CA=${SECRETS_DIRECTORY}/${SECRET_FILES.ca}`,
  ]
}
