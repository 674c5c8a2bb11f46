/** Runs a command line of the operator through the real procedure of `ops`, with the simulated ports. */
import { parseArgs } from 'node:util'
import { millis } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { deploy } from '../../../src/ops/deploy/deploy.ts'
import type { DeploymentPorts } from '../../../src/ops/deploy/deployment-ports.ts'
import { UsageError } from '../../../src/ops/exit-codes.ts'
import { pull } from '../../../src/ops/record/pull.ts'
import { restore } from '../../../src/ops/restore/restore.ts'
import { failOverDeployment, returnDeployment } from '../../../src/ops/sites/deployed-sites.ts'
import { simulatedAgent } from './agent.ts'
import { simulatedBackups } from './backups.ts'
import { simulatedCluster } from './cluster.ts'
import { promoteLearners } from './replication.ts'
import { type Interruption, Session } from './session.ts'
import { runSwitch } from './sites/switch.ts'
import type { Workstation } from './workstation.ts'
import { Violation, type World } from './world.ts'
import { runRecovery } from './member-recovery.ts'
import type { Advice } from '../../../src/health/advice/next-step.ts'
import { AdvisedError } from '../../../src/ops/situation/admit.ts'
import { unfinishedReturn } from '../../../src/ops/sites/return-site.ts'
import { revoke } from '../../../src/ops/revoke/revoke.ts'
import { askNameServer } from './revoked-keys.ts'

/** Timers fire late, so that a wait that fails takes few polls. */
const TIMER_MS_MIN = 2_500
const WAIT_MS = 10_000
const START_MS = Date.UTC(2027, 0)

const OPTIONS = {
  'accept-data-loss': { type: 'boolean' },
  'allow-new-mount': { type: 'boolean' },
  config: { type: 'string' },
  'replace-revision': { type: 'string' },
  'allow-downtime': { type: 'boolean' },
  'allow-degraded': { type: 'boolean' },
  'allow-minority': { type: 'boolean' },
  'broker-group': { type: 'string' },
  canary: { type: 'boolean' },
  'dry-run': { type: 'boolean' },
  'trust-directory': { type: 'boolean' },
  from: { type: 'string' },
  host: { type: 'string' },
  site: { type: 'string' },
  target: { type: 'string' },
  to: { type: 'string' },
  'without-host': { type: 'string' },
  'without-site': { type: 'string' },
} as const

export interface Command {
  readonly line: string
  readonly verb: string
  readonly directory: string
  readonly flags: ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values']
}

export interface Outcome {
  readonly command: Command
  readonly status: 'done' | 'failed' | 'killed'
  /** The reports and notes. */
  readonly output: string
  /** The message of a command that failed. */
  readonly error: string
  readonly advice: Advice | undefined
  /** The command line was wrong, or `member recover` has refused. */
  readonly isWrongInput: boolean
  /** The advice of the warnings. */
  readonly warnings: readonly Advice[]
  readonly points: readonly string[]
}

/** Reads a line such as `restore conf --from /backups`. Every command has the operator's consent. */
export function parseCommand(line: string): Command {
  const { positionals, values } = parseArgs({
    args: line.split(' '),
    options: OPTIONS,
    allowPositionals: true,
  })
  const [verb = '', directory = ''] = positionals
  return { line, verb, directory, flags: values }
}

/** Throws `Violation` if the command breaks an invariant on its way, or crashes. */
export async function runCommand(
  world: World,
  workstation: Workstation,
  command: Command,
  interruption?: Interruption,
): Promise<Outcome> {
  const workspace = (world.directories[command.directory] ??= { owner: 'production', files: {} })
  const session = new Session(world, workspace.owner, interruption)
  const lines: string[] = []
  const warnings: Advice[] = []
  const [status, error] = await workstation.open(command.directory, workspace, (path) =>
    Promise.race([
      session.ended.then(() => ['killed', undefined] as const),
      (command.verb === 'switch'
        ? runSwitch(session, command.flags.to ?? '')
        : command.verb === 'recover'
          ? runRecovery(session, command.flags)
          : command.verb === 'revoke'
            ? runRevoke(command, path, session, portsOf(session, lines, warnings))
            : start(command, path, portsOf(session, lines, warnings))
      ).then(
        () => ['done', undefined] as const,
        (cause: unknown) => {
          if (cause instanceof Violation) throw cause
          if (cause instanceof BrokerError) return ['failed', cause] as const
          throw new Violation(`the command crashes: ${cause instanceof Error ? cause.stack : String(cause)}`)
        },
      ),
    ]),
  )
  const local = (text: string): string => text.replaceAll(`${workstation.root}/`, '')
  return {
    command,
    status,
    output: local(lines.join('\n')),
    error: local(error?.message ?? ''),
    advice: error instanceof AdvisedError ? error.advice : undefined,
    isWrongInput: error instanceof UsageError || command.verb === 'recover',
    warnings,
    points: session.points,
  }
}

async function start({ verb, flags }: Command, directory: string, ports: DeploymentPorts): Promise<unknown> {
  const options = Object.fromEntries(
    Object.entries(flags).map(([name, value]) => [
      name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase()),
      name === 'without-host'
        ? String(value).split(',')
        : name === 'replace-revision'
          ? Number(value)
          : value,
    ]),
  )
  const request = { ...options, directory, waitMs: WAIT_MS, yes: true }
  if (verb === 'deploy') return deploy(request, ports)
  if (verb === 'pull') return pull(request, ports)
  if (verb === 'restore')
    return restore(
      { ...request, from: { host: undefined, path: flags.from ?? '' }, scratch: '/var/tmp' },
      ports,
    )
  if (verb === 'failover')
    return failOverDeployment({ ...request, to: flags.to ?? '', acceptDataLoss: true }, ports)
  if (verb !== 'return') throw new Error(`there is no command ${verb}`)
  const error = unfinishedReturn(directory, (await returnDeployment(request, ports)).groups)
  if (error !== undefined) throw error
  return undefined
}

function runRevoke(
  { flags }: Command,
  directory: string,
  { world }: Session,
  ports: DeploymentPorts,
): Promise<unknown> {
  return revoke(
    { directory, target: flags.target ?? '', waitMs: WAIT_MS },
    { ...ports, askNameServer: async (address) => askNameServer(world, address) },
  )
}

function portsOf(session: Session, lines: string[], warnings: Advice[]): DeploymentPorts {
  const { world, owner } = session
  const say = (text: string): void => void lines.push(text)
  return {
    agent: simulatedAgent(session),
    openCluster: (deployment) => simulatedCluster(session, deployment),
    openBackups: () => simulatedBackups(world, owner),
    readRelease: () => ({
      version: world.version,
      program: `/opt/${world.version}/dledger`,
      formatLevel: 2,
      upload: () => Promise.resolve(),
    }),
    operator: {
      report: say,
      note(text, advice) {
        say(text)
        if (advice !== undefined) warnings.push(advice)
      },
      startProgress: () => ({ update() {}, end() {}, [Symbol.dispose]() {} }),
      isInteractive: false,
      confirm: () => Promise.resolve(false),
    },
    clock: {
      mono: () => millis(world.nowMs),
      wall: () => millis(START_MS + ++world.nowMs),
      timer(ms, fire) {
        world.nowMs += Math.max(ms, TIMER_MS_MIN)
        promoteLearners(world)
        queueMicrotask(fire)
        return () => {}
      },
    },
  }
}
