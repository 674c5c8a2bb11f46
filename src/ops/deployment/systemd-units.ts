/** The systemd units of a member and of a name server. */
import { EXIT } from '../exit-codes.ts'
import { ALLOCATOR_ENVIRONMENT } from '../../config/allocator.ts'
import { RESULT_VARIABLE } from '../../observe/result-file.ts'
import {
  dataDirectoryOf,
  type HostSet,
  INSTANCE,
  isShared,
  memberConfigPathOf,
  NAMESRV_CONFIG_PATH,
  SERVICE_USER,
  TARGET_UNIT,
} from './host-set.ts'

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

const NAME_GRANTS = [
  '# The member answers DNS queries on port 53.',
  'CapabilityBoundingSet=CAP_NET_BIND_SERVICE',
  'AmbientCapabilities=CAP_NET_BIND_SERVICE',
]
const ADDRESS_GRANTS = [
  '# The member adds the floating address to an interface, and announces it.',
  'CapabilityBoundingSet=CAP_NET_ADMIN CAP_NET_RAW',
  'AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW',
  'RestrictAddressFamilies=AF_PACKET',
]

/** A member can wait without limit for a peer to repair its log, and must not hold up the start of that peer. */
const RESULT_WAIT_SECONDS = 120
/** The share of a host's memory that its members divide. The rest is for the system, the name server and backups. */
const MEMBERS_MEMORY_PERCENT = 80

interface Server {
  readonly description: string
  /** The arguments of `dledger`. */
  readonly command: string
  readonly unitLines: readonly string[]
  readonly serviceLines: readonly string[]
  /** Exceptions to the sandbox. systemd adds them to its lists. */
  readonly grants?: readonly string[]
}

/** The unit of a member, or with `INSTANCE` the template for several groups. It never initializes the data directory. */
export function brokerUnit(set: HostSet, group: string): string {
  const { groups } = set
  const { failover, ports } =
    groups.find(({ name }) => (group === INSTANCE ? name !== set.singleGroup : name === group)) ?? groups[0]
  const data = dataDirectoryOf(set, group)
  const memory = [
    "# Its share of the host's memory, from which the member sizes its caches and budgets.",
    `MemoryMax=${Math.floor(MEMBERS_MEMORY_PERCENT / groups.length)}%`,
  ]
  const nameGrants = failover?.name !== undefined && ports.dns === undefined ? NAME_GRANTS : []
  return unitText(set, {
    description: `dledger member of broker group ${group}`,
    command: `broker -c ${memberConfigPathOf(set, group)}`,
    unitLines: [`RequiresMountsFor=${data}`],
    serviceLines: [`ReadWritePaths=${data}`, ...(isShared(set) ? memory : [])],
    grants: failover?.address === undefined ? nameGrants : ADDRESS_GRANTS,
  })
}

/** The unit of a name server. */
export function namesrvUnit(set: HostSet): string {
  return unitText(set, {
    description: 'dledger name server',
    command: `namesrv -c ${NAMESRV_CONFIG_PATH}`,
    unitLines: [],
    serviceLines: [],
  })
}

/** A command that exits with the server's result, fails if the server ends first, and runs `onTimeout` without either. */
function awaitResult(onTimeout: string): string {
  const poll = `[ ! -s "$f" ] || exit $(cat "$f"); kill -0 "$MAINPID" 2>/dev/null || exit 1; sleep 0.2`
  const script = `f=$${RESULT_VARIABLE}; for i in $(seq ${5 * RESULT_WAIT_SECONDS}); do ${poll}; done; ${onTimeout}`
  // systemd passes `$$` on as `$`.
  return `sh -c '${script.replaceAll('$', () => '$$')}'`
}

function unitText(
  set: HostSet,
  { description, command, unitLines, serviceLines, grants = [] }: Server,
): string {
  return [
    '[Unit]',
    `Description=${description}`,
    'Wants=network-online.target',
    'After=network-online.target nss-lookup.target time-sync.target',
    'StartLimitIntervalSec=0',
    ...(isShared(set) ? [`PartOf=${TARGET_UNIT}`] : []),
    ...unitLines,
    '',
    '[Service]',
    'Type=exec',
    `User=${SERVICE_USER}`,
    `Group=${SERVICE_USER}`,
    `ExecStart=dledger ${command}`,
    '# The server writes the result of its start and of each reload to this file, and systemctl waits for it.',
    'RuntimeDirectory=%N',
    `Environment=${RESULT_VARIABLE}=%t/%N/result`,
    `ExecStartPost=${awaitResult('echo "<4>the server is still starting"')}`,
    `ExecReload=rm -f \${${RESULT_VARIABLE}}`,
    'ExecReload=kill -HUP $MAINPID',
    `ExecReload=${awaitResult('exit 1')}`,
    'TimeoutStartSec=infinity',
    'Restart=on-failure',
    'RestartForceExitStatus=SIGHUP',
    'RestartSec=2',
    '# A restart cannot fix a wrong command line, configuration or data directory.',
    `RestartPreventExitStatus=${EXIT.usage} ${EXIT.config}`,
    '# A member serves connected classic clients for remoting.drainMs (35 s) before it stops.',
    'TimeoutStopSec=60',
    'LimitNOFILE=65536',
    '# With these, glibc returns freed memory to the system.',
    ...Object.entries(ALLOCATOR_ENVIRONMENT).map(([name, value]) => `Environment=${name}=${value}`),
    'LogsDirectory=dledger',
    ...serviceLines,
    '',
    SANDBOX,
    ...grants,
    '',
    '[Install]',
    'WantedBy=multi-user.target',
    '',
  ].join('\n')
}
