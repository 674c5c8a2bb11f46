/** The steps that remain after `dledger init`. Every indented line is a shell command, and no other line is. */
import { join } from 'node:path'
import { BACKUP_DIRECTORY } from './backup-units.ts'
import { classicFailoverSteps } from './classic-failover-steps.ts'
import {
  BACKUP_UNIT,
  BROKER_UNIT,
  bracketed,
  type Deployment,
  directoryOf,
  endpointOf,
  INSTALL_SCRIPT,
  MEMBER_CONFIG_PATH,
  NAMESRV_UNIT,
  SECRET_FILES,
  SERVICE_USER,
} from './deployment.ts'

/** The steps for files that were written to `out`. `cli` is how this user runs `dledger-cli`. */
export function remainingSteps(deployment: Deployment, out: string, cli: string): string {
  const { hosts, ports, clusterId, nameServers, security, joins } = deployment
  const endpoints = quoted(hosts.map((host) => endpointOf(host, ports.client)).join(','))
  const profile = join(out, SECRET_FILES.profile)
  const access = security === 'open' ? '' : ` --profile ${localPath(profile)}`
  const members = [
    ...(joins ?? []).slice(0, 1),
    ...hosts.slice(0, 1).map((host) => endpointOf(host, ports.client)),
  ]
  const staging = `dledger-${clusterId}`
  const units = nameServers === undefined ? `${NAMESRV_UNIT} ${BROKER_UNIT}` : BROKER_UNIT
  const opened = [ports.client, ports.peer, ...(nameServers === undefined ? [ports.namesrv] : [])]
  const onEach = (command: string): string[] => hosts.map((host) => `ssh -t ${host} sudo ${command}`)
  const copy = (host: string): string =>
    `scp -r ${localPath(join(out, directoryOf(host)))} ${quoted(`${bracketed(host)}:${staging}`)}`
  return [
    `Each host needs Node.js and the dledger package, and must accept TCP ports ${opened.join(', ')} from the others.`,
    `Classic clients connect to a name server, and then to port ${ports.remoting}.`,
    ...classicFailoverSteps(deployment),
    step('1. Copy and install the files:', [
      ...hosts.map(copy),
      ...onEach(`sh ${staging}/${INSTALL_SCRIPT}`),
    ]),
    step(
      '2. Found the group. Do this only once: never from a start script, and never on a replaced disk.',
      onEach(`-u ${SERVICE_USER} dledger-cli member init -c ${MEMBER_CONFIG_PATH} --cluster-id ${clusterId}`),
    ),
    step('3. Start the servers, now and at every boot:', onEach(`systemctl enable --now ${units}`)),
    step('4. Wait for the group:', [
      `${cli} status --wait healthy ${security === 'open' ? `-e ${endpoints}` : `--profile ${localPath(profile)}`}`,
    ]),
    ...(joins === undefined
      ? []
      : [
          step(
            '5. Join the cluster, whose members must reach the peer port too, and spread its topics over the new group:',
            [
              `${cli} cluster join -e ${quoted(members.join(','))}${access}`,
              `${cli} topic extend --all --broker-groups ${deployment.group} -e ${endpoints}${access}`,
            ],
          ),
        ]),
    consoleNote(deployment),
    ...(joins === undefined
      ? [
          `For a backup every 15 minutes, mount a disk at ${BACKUP_DIRECTORY} on one host, and enable ${BACKUP_UNIT}.timer there.`,
          'Then set backup.ageHoursMax to 1 with "config set", so that a backup that never succeeds is reported.',
        ]
      : []),
    ...(security === 'open'
      ? ['This group has no TLS and no access control: anyone who reaches its ports controls it.']
      : [
          step(
            `${joins === undefined ? 5 : 6}. Delete the copies, which hold secrets:`,
            hosts.map((host) => `ssh ${host} rm -r ${staging}`),
          ),
          `Keep ${out} private and backed up. It holds the key of the CA, and the super user's secret key in ${SECRET_FILES.profile}.`,
        ]),
  ].join('\n\n')
}

function consoleNote({ hosts: [host = ''], ports, security, listen }: Deployment): string {
  if (security !== 'open') {
    return `The web console is at https://${endpointOf(host, ports.metrics)}, and on every other host. Let your browser trust ${SECRET_FILES.ca}, and sign in with the keys in ${SECRET_FILES.profile}.`
  }
  const local = `127.0.0.1:${ports.metrics}`
  const rebind = listen === '0.0.0.0' || listen === '::' ? '' : `set listen.metrics to ":${ports.metrics}", `
  return `Without access control, the web console is served on loopback only. To use it, ${rebind}run "ssh -L ${ports.metrics}:${local} ${host}" and open http://${local}.`
}

function step(title: string, commands: readonly string[]): string {
  return [title, ...commands.map((command) => `    ${command}`)].join('\n')
}

/** scp takes a leading dash for an option, and a colon before the first slash for the end of a host name. */
function localPath(path: string): string {
  return quoted(/^(?:-|[^/]*:)/.test(path) ? `./${path}` : path)
}

function quoted(word: string): string {
  return /^[\w.,:/-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`
}
