/** The scripts that carry out steps on a host. Each can be cut short after any line. */
import { posix } from 'node:path'
import { unreachable } from '../../base/assert.ts'
import { IDENTITY_PATH } from '../../base/identity-path.ts'
import {
  brokerUnitOf,
  dataDirectoryOf,
  memberConfigPathOf,
  NAMESRV_CONFIG_PATH,
  NAMESRV_UNIT,
  SECRET_FILES,
  SERVICE_USER,
  TARGET_UNIT,
} from '../deployment/host-set.ts'
import { NAMESRV_PATHS, secretPath } from '../deployment/host-files.ts'
import { CREATE_USER, INSTALL_OPTIONS, ownerCheck } from '../deployment/install-script.ts'
import { BACKUP_TIMER_UNIT, PENDING_DIRECTORY } from './observe.ts'
import type { HostStep, Retirement, Update } from './plan/steps.ts'

/** Has the former text of each replaced configuration and unit. */
const PREVIOUS_DIRECTORY = '/etc/dledger/previous'

export function scriptOf(step: HostStep): string {
  switch (step.type) {
    case 'update':
      return updateScript(step)
    case 'retire':
      return retireScript(step)
    case 'found':
      return `runuser -u ${SERVICE_USER} -- /usr/local/bin/dledger-cli member init -c ${memberConfigPathOf(step.set, step.group)} --cluster-id ${step.clusterId}`
    case 'backup':
      return `systemctl --quiet ${step.isEnabled ? 'enable' : 'disable'} --now ${BACKUP_TIMER_UNIT}`
    case 'removeCaKey':
      return `rm -f ${secretPath(SECRET_FILES.caKey)}`
    case 'removeNameServer':
      return removeNameServerScript()
    default:
      return unreachable(step)
  }
}

/** All writes that need space precede the stop, so a full disk leaves the servers running. */
function updateScript({ set, files, program, restarts, enables }: Update): string {
  const directories = set.groups.map(({ name }) => dataDirectoryOf(set, name))
  return [
    // A lost connection must not end the script between the stop and the start.
    `trap '' HUP PIPE; data=${set.dataDirectory}`,
    ...directories.map(ownerCheck),
    CREATE_USER,
    `install -d -m 0700 -o ${SERVICE_USER} -g ${SERVICE_USER} ${directories.join(' ')}`,
    `mkdir -p /usr/local/bin ${PENDING_DIRECTORY} ${PREVIOUS_DIRECTORY}`,
    ...files.flatMap(({ path, text, access, before }) => [
      `install -D ${INSTALL_OPTIONS[access]} /dev/null ${path}.new`,
      `echo ${Buffer.from(text).toString('base64')} | base64 -d >${path}.new; sync ${path}.new`,
      ...(before === undefined ? [] : [`cp -p --backup=numbered ${path} ${PREVIOUS_DIRECTORY}`]),
    ]),
    ...restarts.map((unit) => `touch ${PENDING_DIRECTORY}/${unit}`),
    // systemctl exits with 5 for a unit that is not installed yet.
    ...(restarts.length === 0 ? [] : [`systemctl stop ${restarts.join(' ')} 2>/dev/null || [ $? = 5 ]`]),
    ...files.map(({ path }) => `mv -f ${path}.new ${path}`),
    // The link of `dledger` is the observed one, so it changes last.
    ...(program === undefined
      ? []
      : [`${program}-cli`, program].map((path) => `ln -sfn ${path} /usr/local/bin/${posix.basename(path)}`)),
    'systemctl daemon-reload',
    ...enables.map((unit) => `systemctl --quiet enable ${unit}`),
    ...restarts.flatMap((unit) => [
      `systemctl start ${unit} 2>/dev/null || fail "${unit} did not start:\n$(journalctl --unit ${unit} --lines 8 --output cat --no-pager | cut -c 1-450)"`,
      `rm ${PENDING_DIRECTORY}/${unit}`,
    ]),
    ...(enables.includes(TARGET_UNIT) ? [`systemctl start ${TARGET_UNIT}`] : []),
  ].join('\n')
}

/** The files are deleted last, because they show that the step is still needed. */
function removeNameServerScript(): string {
  return `if systemctl cat ${NAMESRV_UNIT} >/dev/null 2>&1; then systemctl --quiet disable --now ${NAMESRV_UNIT}; fi
if [ -f ${NAMESRV_CONFIG_PATH} ]; then mkdir -p ${PREVIOUS_DIRECTORY}; cp -p --backup=numbered ${NAMESRV_CONFIG_PATH} ${PREVIOUS_DIRECTORY}; fi
rm -f ${PENDING_DIRECTORY}/${NAMESRV_UNIT} ${NAMESRV_PATHS.join(' ')}
systemctl daemon-reload`
}

/** The name may lead to another machine by now, so the script first checks the member's identity. It deletes nothing. */
function retireScript({ set, group, id, clusterId }: Retirement): string {
  const identity = `${dataDirectoryOf(set, group)}/${IDENTITY_PATH}`
  return `grep -qsF '"clusterId": "${clusterId}",' ${identity} && grep -qF '"memberId": ${id},' ${identity} || fail 'the host does not have member ${id}'
for unit in ${brokerUnitOf(set, group)} ${NAMESRV_UNIT} ${BACKUP_TIMER_UNIT} ${TARGET_UNIT}; do
  if systemctl cat $unit >/dev/null 2>&1; then systemctl --quiet disable --now $unit; fi
done`
}
