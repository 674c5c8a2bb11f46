/** The systemd timer that backs up the cluster, and its service. Every host gets them; the operator enables one. */
import {
  BROKER_UNIT,
  type Deployment,
  endpointsOf,
  isShared,
  SECRET_FILES,
  SECRETS_DIRECTORY,
  SERVICE_USER,
  TARGET_UNIT,
} from './deployment.ts'
import { SANDBOX } from './systemd-units.ts'

/** Below /var/lib. systemd creates it for the service user. */
const STATE_DIRECTORY = 'dledger-backups'
export const BACKUP_DIRECTORY = `/var/lib/${STATE_DIRECTORY}`

export const BACKUP_TIMER = `[Unit]
Description=dledger backup every 15 minutes

[Timer]
OnCalendar=*:0/15
Persistent=true

[Install]
WantedBy=timers.target
`

/** Its settings are variables, which `systemctl edit` can override one by one. */
export function backupUnit(deployment: Deployment): string {
  const endpoints = deployment.groups.flatMap((group) => endpointsOf(deployment, group))
  return [
    '[Unit]',
    'Description=dledger incremental backup of the cluster',
    'Wants=network-online.target',
    `After=network-online.target nss-lookup.target ${isShared(deployment) ? TARGET_UNIT : `${BROKER_UNIT}.service`}`,
    `RequiresMountsFor=${BACKUP_DIRECTORY}`,
    '',
    '[Service]',
    'Type=oneshot',
    `User=${SERVICE_USER}`,
    `Group=${SERVICE_USER}`,
    `Environment=DLEDGER_ENDPOINTS=${endpoints.join(',')}`,
    ...accessLines(deployment),
    'Environment=KEEP=7d',
    `ExecStart=dledger-cli snapshot backup ${BACKUP_DIRECTORY} --keep \${KEEP}`,
    `StateDirectory=${STATE_DIRECTORY}`,
    'StateDirectoryMode=0700',
    'Nice=10',
    '',
    SANDBOX,
    '',
  ].join('\n')
}

/** The lines with which a unit runs `dledger-cli` as the first user. */
export function accessLines({ security }: Deployment): string[] {
  if (security === 'open') return []
  return [
    `Environment=DLEDGER_PROFILE=${SECRETS_DIRECTORY}/${SECRET_FILES.firstUser}`,
    `Environment=DLEDGER_CA=${SECRETS_DIRECTORY}/${SECRET_FILES.ca}`,
  ]
}
