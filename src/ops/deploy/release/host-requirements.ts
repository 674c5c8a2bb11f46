/** The programs and the systemd version that a host needs, and the script that looks for them. */

/**
 * The first version that finds the program of `ExecStart=` by its name, and that knows `@system-service`. `Type=exec` is
 * from 240, but the 239 of RHEL 8 has a backport.
 */
const SYSTEMD_VERSION_MIN = 239
/** The first version that knows `ProtectProc=`, the newest directive of the units. An older one ignores what it does not know. */
const SYSTEMD_VERSION_COMPLETE = 247

/** The programs that observing and locking a host need, each with its package. */
const BASIC_PROGRAMS = {
  base64: 'coreutils',
  findmnt: 'util-linux',
  flock: 'util-linux',
  sed: 'sed',
}
/** The programs that the steps and the units run, each with its package. */
const PROGRAMS = {
  awk: 'gawk or mawk',
  grep: 'grep',
  gzip: 'gzip',
  install: 'coreutils',
  journalctl: 'systemd',
  // The units reload a server with the program, not with the shell's builtin.
  kill: 'procps or util-linux',
  runuser: 'util-linux',
  'systemd-run': 'systemd',
  useradd: 'passwd or shadow-utils',
}

export interface HostFitness {
  /** Why nothing can be installed on the host, each with its remedy. */
  readonly faults: readonly string[]
  readonly warnings: readonly string[]
}

/** Prints lines of `absent-program NAME` and `systemd VERSION`. Fails if the host cannot even be observed. */
export const REQUIREMENTS_SCRIPT = `absent=
${Object.entries(BASIC_PROGRAMS)
  .map(([name, source]) => `type -P ${name} >/dev/null || absent="$absent; ${missingText(name, source)}"`)
  .join('\n')}
[ -z "$absent" ] || fail "\${absent#; }"
for name in ${Object.keys(PROGRAMS).join(' ')}; do type -P $name >/dev/null || echo "absent-program $name"; done
systemctl --version`

/** Reads the output of `REQUIREMENTS_SCRIPT`. */
export function parseFitness(output: string): HostFitness {
  const absent: string[] = output.match(/(?<=^absent-program ).*/gm) ?? []
  const faults = Object.entries(PROGRAMS).flatMap(([name, source]) =>
    absent.includes(name) ? missingText(name, source) : [],
  )
  const version = Number(/^systemd (\d+)/m.exec(output)?.[1])
  if (version < SYSTEMD_VERSION_MIN) {
    const fault = `systemd ${version} is too old: install a system with version ${SYSTEMD_VERSION_MIN} or later`
    return { faults: [...faults, fault], warnings: [] }
  }
  const warning = `systemd ${version} ignores a part of the units' sandbox, which needs version ${SYSTEMD_VERSION_COMPLETE}`
  return { faults, warnings: version < SYSTEMD_VERSION_COMPLETE ? [warning] : [] }
}

function missingText(name: string, source: string): string {
  return `the program ${name} is missing: install ${source}`
}
