/** The scripts that put a release on a host. Rule: a release gets its name only once it has run as the service user. */
import { shellWord } from '../../../base/text/shell-word.ts'
import { SERVICE_USER } from '../../deployment/host-set.ts'
import { SANDBOX } from '../../deployment/systemd-units.ts'

export const RELEASES = '/opt/dledger/releases'
export const PACKAGE = 'lib/node_modules/dledger'
/** The programs in the workstation's `bin` that an upload runs on the host. */
export const TOOL_NAMES = ['node-version.cjs', 'unpack.cjs']
const STAGE = `${RELEASES}/.upload`
const REPLACED = `${RELEASES}/.replaced`
/** The directory on a host that has the programs of `TOOL_NAMES` during an upload. */
const TOOLS = `${STAGE}/tools`
const RUN_SECONDS_MAX = 120

/** The directives of the units that can hide a program. `systemd-run` refuses newer ones where a unit only ignores them. */
const RESTRICTIONS = SANDBOX.split('\n').filter((line) =>
  /^(?:NoNewPrivileges|ProtectSystem|ProtectHome|PrivateTmp|PrivateDevices)=/.test(line),
)

/**
 * `as_service PATH COMMAND` runs a shell command as the units do, and leaves its output in `$said`. `nobody` stands in until
 * the service user exists. The output passes through a file, because `systemd-run --pipe` needs D-Bus.
 * `runs DIRECTORY` starts a release and loads its native libraries.
 */
const FUNCTIONS = `as_service() {
  local user=${SERVICE_USER} output=/run/dledger-check-$$ status=0
  id $user >/dev/null 2>&1 || user=nobody
  rm -f $output
  said=$(systemd-run --quiet --collect --service-type=oneshot --setenv=PATH="$1" -p User=$user ${RESTRICTIONS.map((line) => `-p ${line}`).join(' ')} \\
    -p TimeoutStartSec=${RUN_SECONDS_MAX} -p StandardOutput=file:$output /bin/sh -c "exec 2>&1; $2" 2>&1 </dev/null) || status=1
  if [ -s $output ]; then said=$(head -n 8 $output | cut -c 1-300); fi
  rm -f $output
  return $status
}
runs() {
  as_service "$1/node:$PATH" "$1/bin/dledger --version >/dev/null && cd $1/${PACKAGE} && node -e 'require(\\"level\\"); require(\\"lz4-napi\\")'"
}`

/**
 * Prints `release-present` if the release in `directory` runs. Otherwise it deletes all releases but the one in use, and
 * prints `host-node PATH` if the service user has a supported Node. `tools` has the text of each of `TOOL_NAMES`.
 */
export function prepareScript(directory: string, tools: ReadonlyMap<string, string>): string {
  const check = `require('${TOOLS}/node-version.cjs').nodeFault() || 'host-node ' + process.execPath`
  return `${FUNCTIONS}
if [ -d ${directory} ] && runs ${directory}; then echo release-present; exit; fi
rm -rf ${STAGE} ${REPLACED}
for old in ${RELEASES}/*; do
  [ -d "$old" ] && ! [ "$old/bin/dledger" -ef /usr/local/bin/dledger ] && ! [ "$old/bin/dledger-cli" -ef /usr/local/bin/dledger-cli ] || continue
  mv -T "$old" ${STAGE}; rm -rf ${STAGE}
done
mkdir -p ${TOOLS}; chmod go+rx ${RELEASES}/.. ${RELEASES}
${[...tools].map(([name, text]) => `printf %s ${shellWord(text)} >${TOOLS}/${name}`).join('\n')}
if as_service "$PATH" ${shellWord(`node -p "${check}"`)}; then echo "$said"; fi`
}

/** The Node that `nodeScript` writes. */
export const UPLOADED_NODE = `${STAGE}/node/node`

/** Reads a compressed Node from standard input. `origin` names it, and `remedy` follows its failure. */
export function nodeScript(origin: string, remedy: string): string {
  return `mkdir ${STAGE}/node; gzip -d >${UPLOADED_NODE}; chmod +x ${UPLOADED_NODE}
said=$(${UPLOADED_NODE} --version 2>&1) && exit
remedy=${shellWord(remedy)}
case $said in *libatomic.so*) remedy='Install the package libatomic1 on the host (libatomic on RHEL).' ;; esac
fail "the user ${SERVICE_USER} has no supported Node, and that of ${origin} does not run on this host ($(uname -m)): \${said#${UPLOADED_NODE}: }
  $remedy"`
}

/** Reads a compressed archive of `npm run archive` from standard input. */
export function archiveScript(node: string): string {
  return unpackScript(node, STAGE, 1)
}

/** Reads the compressed files of the package from standard input, and adds the launchers that an archive has. */
export function packageScript(node: string): string {
  return `${unpackScript(node, `${STAGE}/${PACKAGE}`, 0)}
cd ${STAGE}; mkdir bin
for name in dledger dledger-cli; do
  printf '%s\\n' '#!/bin/sh' 'self=$(readlink -f "$0")' 'root=\${self%/bin/*}' 'export PATH="$root/node:$PATH"' 'exec node "$root/${PACKAGE}/bin/\${self##*/}.cjs" "$@"' >bin/$name
done
chmod +x bin/*`
}

/** A release that is in use and no longer runs is replaced. Its servers see no difference, because the build is the same. */
export function commitScript(directory: string): string {
  return `${FUNCTIONS}
runs ${STAGE} || fail "this build does not run as the user ${SERVICE_USER} on this host ($(uname -m)): $said
  Let every user run programs in ${RELEASES}, or give --package with an archive that was built for the host."
sync -f ${STAGE}; trap '' HUP PIPE
if [ -d ${directory} ]; then mv -T ${directory} ${REPLACED}; fi
mv -T ${STAGE} ${directory}; rm -rf ${REPLACED}`
}

function unpackScript(node: string, target: string, droppedCount: number): string {
  return `gzip -d | ${shellWord(node)} ${TOOLS}/unpack.cjs ${target} ${droppedCount}; rm -r ${TOOLS}`
}
