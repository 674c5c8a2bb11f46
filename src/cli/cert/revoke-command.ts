/** `cert revoke`: the options and the output of the procedure that revokes a key. */
import { type Command, Option } from 'commander'
import { revokeInFile } from '../../ops/revoke/revoke-in-file.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { HOST_PLACEHOLDER } from '../../ops/hosts/ssh-template.ts'
import { wholeSeconds } from '../options/duration-option.ts'
import { say } from '../output/terminal.ts'
import { terminalOperator } from '../terminal-operator.ts'

const WAIT_SECONDS = 30

interface RevokeFlags {
  readonly dir?: string
  readonly file?: string
  readonly ssh?: string
  readonly wait: number
  readonly dryRun?: true
}

/** Adds the subcommand to `cert`. */
export function addRevokeCommand(cert: Command): void {
  cert
    .command('revoke')
    .description('make the servers refuse a stolen key, and close its connections')
    .argument('<TARGET>', 'a host of the deployment, a certificate file, or the SHA-256 of a public key')
    .option('--dir <DIR>', 'output directory of init; its hosts get the list')
    .addOption(
      new Option(
        '--file <FILE>',
        'only add the key to this list, without any check of the servers',
      ).conflicts(['dir', 'ssh', 'dryRun']),
    )
    .option('--dry-run', 'only print the keys, and check that every group keeps its majority')
    .option(
      '--ssh <COMMAND>',
      `runs its arguments as root on ${HOST_PLACEHOLDER} (default: DLEDGER_SSH, or ssh and sudo without a password)`,
    )
    .option(
      '--wait <DURATION>',
      'maximum time for the servers to load the list, in seconds or as in 10m',
      wholeSeconds(1, 86_400),
      WAIT_SECONDS,
    )
    .action(runRevoke)
}

async function runRevoke(target: string, flags: RevokeFlags): Promise<void> {
  if (flags.file !== undefined) return say(await revokeInFile(target, flags.file))
  if (flags.dir === undefined)
    throw new UsageError('give --dir with the directory of the deployment, or --file with a list to write')
  const [{ revoke }, { realPorts }, { askNameServer }] = await Promise.all([
    import('../../ops/revoke/revoke.ts'),
    import('../../ops/deploy/real-ports.ts'),
    import('../../ops/revoke/ask-name-server.ts'),
  ])
  const dryRun = flags.dryRun === true
  const { revokedKeyCount } = await revoke(
    { directory: flags.dir, target, waitMs: flags.wait * 1_000, dryRun },
    { ...realPorts(terminalOperator({}), flags), askNameServer },
  )
  say(
    dryRun
      ? 'Dry run: nothing was changed.'
      : `Every remaining member and name server has loaded the list. Revoked keys: ${revokedKeyCount}.`,
  )
}
