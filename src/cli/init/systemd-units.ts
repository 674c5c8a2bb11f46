/** The systemd units of a member and of a name server. */
import { EXIT } from '../exit-codes.ts'
import { type Deployment, MEMBER_CONFIG_PATH, NAMESRV_CONFIG_PATH, SERVICE_USER } from './deployment.ts'

export const SANDBOX = `# V8 compiles at run time, so it uses @pkey and cannot run with MemoryDenyWriteExecute.
# AF_NETLINK lists the host's addresses.
UMask=0077
NoNewPrivileges=yes
CapabilityBoundingSet=
ProtectSystem=strict
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
RemoveIPC=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service @pkey
SystemCallErrorNumber=EPERM`

interface Server {
  readonly description: string
  /** The arguments of `dledger`. */
  readonly command: string
  readonly unitLines: readonly string[]
  readonly serviceLines: readonly string[]
}

/** The unit of a member. It never initializes the data directory. */
export function brokerUnit({ group, dataDirectory }: Deployment): string {
  return unitText({
    description: `dledger member of broker group ${group}`,
    command: `broker -c ${MEMBER_CONFIG_PATH}`,
    unitLines: [`RequiresMountsFor=${dataDirectory}`],
    serviceLines: [`ReadWritePaths=${dataDirectory}`],
  })
}

/** The unit of a name server. */
export function namesrvUnit(): string {
  return unitText({
    description: 'dledger name server',
    command: `namesrv -c ${NAMESRV_CONFIG_PATH}`,
    unitLines: [],
    serviceLines: [],
  })
}

function unitText({ description, command, unitLines, serviceLines }: Server): string {
  return [
    '[Unit]',
    `Description=${description}`,
    'Wants=network-online.target',
    'After=network-online.target nss-lookup.target time-sync.target',
    'StartLimitIntervalSec=0',
    ...unitLines,
    '',
    '[Service]',
    'Type=exec',
    `User=${SERVICE_USER}`,
    `Group=${SERVICE_USER}`,
    `ExecStart=dledger ${command}`,
    'ExecReload=kill -HUP $MAINPID',
    'Restart=on-failure',
    'RestartSec=2',
    '# A restart cannot fix a wrong command line, configuration or data directory.',
    `RestartPreventExitStatus=${EXIT.usage} ${EXIT.config}`,
    '# A member serves connected classic clients for remoting.drainMs (35 s) before it stops.',
    'TimeoutStopSec=60',
    'LimitNOFILE=65536',
    'LogsDirectory=dledger',
    ...serviceLines,
    '',
    SANDBOX,
    '',
    '[Install]',
    'WantedBy=multi-user.target',
    '',
  ].join('\n')
}
