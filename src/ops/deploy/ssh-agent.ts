/** Implements `HostAgent` with bash scripts. */
import { z } from 'zod'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import { memberConfig } from '../deployment/host-files.ts'
import {
  brokerUnitOf,
  dataDirectoryOf,
  memberConfigPathOf,
  SECRETS_DIRECTORY,
} from '../deployment/host-set.ts'
import { INSTALL_OPTIONS } from '../deployment/install-script.ts'
import { lockHosts } from '../hosts/host-locks.ts'
import type { Hosts } from '../hosts/hosts.ts'
import { RECORD_PATH } from '../record/deployment-record.ts'
import { COPY_MS_MAX } from '../restore/backup-source.ts'
import { parseRoom, PAUSE_BACKUPS, RESUME_BACKUPS, roomScript } from '../restore/data-scripts.ts'
import type { HostAgent, HostMember } from './host-agent.ts'
import { scriptOf } from './host-scripts.ts'
import { factsScript, parseFacts, PENDING_DIRECTORY } from './observe.ts'

/** The units bound each stop and start of a server. This bounds a script that has many of them. */
const SCRIPT_MS_MAX = 2_400_000
const SET_ASIDE = z.object({ path: z.string().nullable() })

export function sshAgent(hosts: Hosts, clock: Pick<Clock, 'timer'>): HostAgent {
  const run = async (...call: Parameters<Hosts['run']>): Promise<void> => void (await hosts.run(...call))
  const long = { timeoutMs: COPY_MS_MAX }
  return {
    async lock(names) {
      const locked = await lockHosts({ hosts, clock }, names)
      return { ...sshAgent(locked, clock), [Symbol.dispose]: () => locked[Symbol.dispose]() }
    },
    async readRecord(host) {
      const output = await hosts.run(
        host,
        `echo; echo "record $([ ! -e ${RECORD_PATH} ] || base64 -w0 ${RECORD_PATH})."`,
      )
      const [, encoded] = /^record (\S*)\.$/m.exec(output) ?? []
      // Missing output must not pass for a host without a record.
      if (encoded === undefined)
        throw new BrokerError(
          'INCOMPLETE',
          `${host}: the command of --ssh must pass on standard input and output`,
        )
      return encoded === '' ? undefined : Buffer.from(encoded, 'base64').toString()
    },
    writeRecord: (host, text) =>
      run(
        host,
        `install -D -m 0600 /dev/null ${RECORD_PATH}.new
echo ${Buffer.from(text).toString('base64')} | base64 -d >${RECORD_PATH}.new
sync ${RECORD_PATH}.new; mv -f ${RECORD_PATH}.new ${RECORD_PATH}; sync /etc/dledger`,
      ),
    async readSecrets(host) {
      const output = await hosts.run(
        host,
        `echo; for path in ${SECRETS_DIRECTORY}/*; do if [ -f "$path" ]; then text=$(base64 -w0 "$path"); echo "secret \${path##*/} $text"; fi; done`,
      )
      return new Map(
        Array.from(output.matchAll(/^secret (\S+) (\S+)$/gm), ([, name = '', text = '']) => [
          name,
          Buffer.from(text, 'base64').toString(),
        ]),
      )
    },
    observe: async (set, host) => parseFacts(set, host, await hosts.run(host, factsScript(set, host))),
    upload: (host, release) => release.upload(hosts, host),
    // A replaced host may be gone, so its script gets the default limit.
    run: (step) => run(step.host, scriptOf(step), step.type === 'retire' ? {} : { timeoutMs: SCRIPT_MS_MAX }),
    async setAside({ host, set, group, program, clusterId }) {
      const script = `systemctl stop ${brokerUnitOf(set, group)} 2>/dev/null || [ $? = 5 ]
${program}-cli data set-aside --data ${dataDirectoryOf(set, group)} --label ${clusterId} --unless-cluster ${clusterId} --json`
      const output = await hosts.run(host, script, long)
      return SET_ASIDE.parse(JSON.parse(output.slice(output.indexOf('{')))).path ?? undefined
    },
    deleteSetAside: (host, program, path) =>
      run(host, `${program}-cli data delete ${shellWord(path)} --yes`, long),
    stop: (member) => run(member.host, `systemctl stop ${unitOf(member)} || [ $? = 5 ]`),
    start: (member) =>
      run(
        member.host,
        `systemctl reset-failed ${unitOf(member)} || true\nsystemctl start --no-block ${unitOf(member)}`,
      ),
    runCli: ({ host, set, group }, words, streams) =>
      hosts.run(host, `dledger-cli ${words.join(' ')} -c ${memberConfigPathOf(set, group.name)}`, {
        ...streams,
        ...long,
      }),
    setBackups: (host, state) => run(host, state === 'paused' ? PAUSE_BACKUPS : RESUME_BACKUPS),
    measure: async ({ host, set, group }) =>
      parseRoom(await hosts.run(host, roomScript(dataDirectoryOf(set, group.name)))),
    checkConfig: (member) =>
      run(member.host, withConfig(member, 'dledger broker -c "$config" --print-config')),
    restore: (member, clusterId, input) =>
      run(
        member.host,
        withConfig(member, `dledger-cli snapshot restore - -c "$config" --cluster-id ${clusterId}`),
        { input, ...long },
      ),
    startRestored: (member) => run(member.host, withConfig(member, startRestoredScript(member))),
  }
}

function unitOf({ set, group }: HostMember): string {
  return brokerUnitOf(set, group.name)
}

function startRestoredScript(member: HostMember): string {
  const [path, unit] = [memberConfigPathOf(member.set, member.group.name), unitOf(member)]
  // A member that a reboot or an earlier run has started would keep its former configuration.
  return `[ "$(cat "$config")" = "$(cat ${path})" ] || systemctl stop ${unit}
install ${INSTALL_OPTIONS.private} "$config" ${path}
sync ${path}
systemctl enable --quiet --now ${unit} || fail "$(journalctl --unit ${unit} --lines 5 --output cat)"
rm -f ${PENDING_DIRECTORY}/${unit}`
}

/** Runs `script` with the member's configuration in the temporary file `$config`. */
function withConfig({ host, set, group }: HostMember, script: string): string {
  return `config=$(mktemp /etc/dledger/.restore-XXXXXX.yaml)
trap 'rm -f "$config"' EXIT
printf %s ${shellWord(memberConfig(set, group, host))} >"$config"
${script}`
}
