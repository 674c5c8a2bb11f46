/** `dev`: a development cluster on this machine, until Ctrl-C. */
import { type Command, InvalidArgumentError } from 'commander'
import { AMQP_DEFAULTS, MQTT_DEFAULTS, REMOTING_DEFAULTS } from '../../config/config.ts'
import { DEV_SHAPE, DevCluster, type DevListener } from '../../ops/dev/dev-cluster.ts'
import { createPrivateFiles } from '../../store/private-files.ts'
import { DevDirectory } from '../../ops/dev/dev-directory.ts'
import { DEV_GROUPS_MAX, METRICS_PORT } from '../../ops/dev/dev-plan.ts'
import { DEV_FOLDER } from '../../ops/clients/endpoints.ts'
import { mayReset } from './dev-reset.ts'
import { chooseUser } from '../../ops/dev/dev-user.ts'
import { environmentCredentials } from '../../ops/clients/security.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import { onInterruptKey } from './interrupt-key.ts'
import {
  withDefaultAmqp,
  withDefaultMetrics,
  withDefaultMqtt,
  withDefaultRemoting,
} from '../../ops/dev/default-ports.ts'
import { dim, say } from '../output/terminal.ts'
import { whole } from '../options/whole-option.ts'
import { requirePorts, shapeOf, type ShapeRequest } from '../../ops/dev/dev-shape.ts'
import { welcomeText } from './dev-texts.ts'
import { noteCoverage } from '../clients/cluster-scope.ts'

const EXAMPLES = `Examples:
  dledger dev                run a name server and three members, with data in ${DEV_FOLDER}
  dledger dev --nodes 1      run a single member
  dledger dev --groups 2     run two joined broker groups, on the client ports 8081 to 8086
  dledger dev --port 18081   use the client ports 18081, 18082 and 18083
  dledger dev --auth         require credentials, starting with DLEDGER_ACCESS_KEY and DLEDGER_SECRET_KEY
  dledger dev --reset        delete the data and start a new cluster
`

/** npm sends its own copy of a Ctrl-C that has come already. */
const SAME_SIGNAL_MS = 1_000
const PARENT_WATCH_MS = 500

const LISTENER: DevListener = {
  changed: (text) => say(`${dim(new Date().toLocaleTimeString('en-GB'))}  ${text}`),
  waiting: (what) => say(dim(`waiting for ${what} ...`)),
  onCoverage: noteCoverage,
}

interface DevOptions extends ShapeRequest {
  readonly data: string
  readonly reset?: true
  readonly yes?: true
}

/** Adds the command. */
export function addDevCommand(program: Command): void {
  const port = whole(1, 65_535)
  program
    .command('dev')
    .description('run a development cluster on this machine')
    .option('--nodes <N>', 'number of members, 1 or 3 (default: 3)', nodeCount)
    .option(
      '--groups <N>',
      `number of joined broker groups of that size, up to ${DEV_GROUPS_MAX} (default: 1)`,
      whole(1, DEV_GROUPS_MAX),
    )
    .option('--port <PORT>', 'client port of the first member', port, DEV_SHAPE.port)
    .option('--namesrv-port <PORT>', 'port of the name server', port, DEV_SHAPE.namesrvPort)
    .option('--peer-port <PORT>', 'peer port of the first member', port, DEV_SHAPE.peerPort)
    .option(
      '--metrics-port <PORT>',
      `metrics port of the first member (default: ${METRICS_PORT}, if free)`,
      port,
    )
    .option(
      '--remoting-port <PORT>',
      `port of the first member for classic clients, then in steps of 10 (default: ${REMOTING_DEFAULTS.port} if it is free and the name server has its default port, else the client ports)`,
      whole(1 + REMOTING_DEFAULTS.vipPortOffset, 65_535),
    )
    .option(
      '--mqtt-port <PORT>',
      `MQTT port of the first member (default: ${MQTT_DEFAULTS.port}, if free)`,
      port,
    )
    .option(
      '--amqp-port <PORT>',
      `AMQP port of the first member (default: ${AMQP_DEFAULTS.port}, if free)`,
      port,
    )
    .option('--data <FOLDER>', 'directory for data and logs', DEV_FOLDER)
    .option(
      '--auth',
      'require credentials; the first super user is DLEDGER_ACCESS_KEY with DLEDGER_SECRET_KEY',
    )
    .option('--reset', 'delete the data directory before starting, after confirmation')
    .option('--yes', 'skip the confirmation')
    .addHelpText('before', EXAMPLES)
    .action(dev)
}

function nodeCount(text: string): number {
  if (text === '1' || text === '3') return Number(text)
  throw new InvalidArgumentError('give 1 or 3.')
}

async function dev(options: DevOptions): Promise<void> {
  // Before a reset, which deletes the credentials of the last start.
  const user = options.auth && chooseUser(options.data, environmentCredentials(process.env))
  createPrivateFiles()
  const folder = await DevDirectory.open(options.data)
  try {
    if (options.reset === true && !(await reset(folder, options.yes === true))) return
    const shape = shapeOf(options, folder)
    await requirePorts(shape)
    const metrics = await withDefaultMetrics(shape)
    const remoting = await withDefaultRemoting(metrics.shape)
    const mqtt = await withDefaultMqtt(remoting.shape)
    const amqp = await withDefaultAmqp(mqtt.shape)
    try {
      await run(new DevCluster(amqp.shape, folder, LISTENER, user), folder)
    } finally {
      amqp.release()
      mqtt.release()
      remoting.release()
      metrics.release()
    }
  } finally {
    await folder.close()
  }
}

/** Runs until it is told to stop, by a signal or because the npm that started it is gone. */
async function run(cluster: DevCluster, folder: DevDirectory): Promise<void> {
  const told = whenTold(() => cluster.kill())
  try {
    const started = cluster.start().then((welcome) => say(welcomeText(welcome)))
    await Promise.race([started, told])
    // A start that fails because it is being stopped is no error.
    started.catch(() => {})
    await told
    say('\nstopping ...')
  } finally {
    await cluster.stop()
  }
  say(`stopped; the data stays in ${folder.path}`)
  process.exitCode = EXIT.ok
}

/** Resolves at the first signal. One that comes later calls `hurry`, unless it is npm's copy of the first. */
function whenTold(hurry: () => void): Promise<void> {
  return new Promise((resolve) => {
    let toldMs = Number.POSITIVE_INFINITY
    const stop = (): void => {
      if (performance.now() - toldMs > SAME_SIGNAL_MS) hurry()
      if (toldMs === Number.POSITIVE_INFINITY) toldMs = performance.now()
      resolve()
    }
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, stop)
    // npm passes a signal to its shell only, which may end without passing it on.
    if (process.env['npm_lifecycle_event'] === undefined) return
    onInterruptKey(stop)
    const parent = process.ppid
    const watch = setInterval(() => {
      if (process.ppid === parent) return
      clearInterval(watch)
      stop()
    }, PARENT_WATCH_MS)
    watch.unref()
  })
}

/** False when the person does not want it. */
async function reset(folder: DevDirectory, yes: boolean): Promise<boolean> {
  if (!yes && !(await mayReset(folder.path, process.stdin, process.stdout))) {
    say('Nothing was deleted.')
    return false
  }
  folder.reset()
  return true
}
