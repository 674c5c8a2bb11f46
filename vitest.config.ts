/**
 * Every test file belongs to one project. `npm test` runs `unit`, `isolated` and `smoke`; `.ci/run` runs the others too.
 * `npx vitest run FILE` runs any file. Tests with real processes need `npm run build` first.
 */
import { defineConfig } from 'vitest/config'
import { timesReporter } from './test/support/times-reporter.ts'

/** Unit tests that change the state of their process, such as its timers. Each gets a process of its own. */
const ISOLATED = [
  'store/{level-kv,real-clock}',
  'observe/*',
  'rpc/abortable-target',
  'member/memory/process-memory',
  'console/browser/core/poller',
  'jepsen-like/fault-context',
].map(testFile)

/** Unit tests that need Linux, root or a program other than `node` and `sh`. This list overrides the others. */
const LINUX = [
  // Bash, Git, flock and GNU tools.
  'ci/*',
  'cli/{completion/shell-scripts,deploy/{deploy,restore}-command}',
  'frontends/classic/failover/address-movers',
  'mutate/selection',
  'jepsen-like/scripts',
  'ops/{debug/bundle,deploy/host-state,probe,restore/data-scripts}',
  'store/disk-space',
  'unpack',
  // File owners and modes.
  'code-cache',
  // OpenSSL.
  'dledger/peers/cluster-channel',
  'ops/deployment/cert-files',
  'ops/revoke/revoke-in-file',
  'rpc/tls/{authority,certificate,tls-material,tls-options}',
  // Named pipes, /dev/full, /dev/shm and /proc.
  'observe/{log-output,log-output-files}',
  'ops/data/data',
  'store/{direct-writer,thread-pool}',
  // Root.
  'store/file-owners',
].map(testFile)

/** Unit tests that take too long for `npm test`. */
const SLOW = [
  // Most tests in these directories run a whole simulated broker, sign certificates or start programs.
  '{admin,backup,cluster,health}/**/*',
  'console/server/**/*',
  'frontends/{admin,amqp,classic,ledger,mqtt}/**/*',
  'broker/{*,!(machine)/**/*}',
  'cli/{completion,deploy}/*',
  'cli/consumers/subscription-command',
  'ops/deploy/**/*',
  'dledger/{membership,peers,relay,repair,snapshot,tables}/*',
  'rpc/{tls,transport}/*',
  // The tests of the test tools load much code that no quick test needs.
  'jepsen-like/**/!(fault-context)',
  '{bench,mutants,mutate}/*',
  // Each of these files takes a second or more.
  'auth/{credentials,mqtt-policy,policy}',
  'base/encoding/wire',
  'broker/machine/{large-counters,machine,model,rows/{loadable,loader},ledger/{machine,move,page}}',
  'broker/machine/{access/apply-access,bulk/bulk-operation,classic/replay,consume/{pop,claim-range},dedupe/{dedupe,send-window}}',
  'broker/machine/{amqp/{apply-amqp,grant,settle},lite/{lite,lite-idle},mqtt/{apply-mqtt,limits}}',
  'broker/machine/{catalog/catalog-commands,queue/deleted-queues,retention/{cut-gaps,floor},timer/timer-sums}',
  'broker/machine/{catalog/topic-changes,dedupe/dedupe-ring,fifo/waiting-attempts,lite/lite-model,retention/merge-moved}',
  'cli/{command-table,init/init-command,output/text-table,topic-restore/run-resend}',
  'client/{errors/access-failure,spool/spool-store}',
  'console/browser/bundle',
  'core/quotas/quotas',
  'dledger/{log/files/{meta-store,segment-index},set-aside/*}',
  'dledger/{server,log/{log-recovery,page-loader}}',
  'load/load',
  'member/{memory/memory-guard,old-folder,own-certificate}',
  'namesrv/{security,server}',
  'frontends/http/{front-end,translation}',
  'frontends/grpc/{access/confinement,same-responses}',
  'client/replica/{after-failure,careless-host,proposal-ids,replica}',
  'messaging/send/cut-message',
  'ops/{backup/procedures,deployment/cert-files,restore/restore-order,sites/site-reports,resend/contract,resend/repeats,resend/resend,resend/resend-entries,resend/running-cluster}',
  'ops/{deployment/init,record/*,restore/restore,sites/deployed-sites,topic-restore/copy-missing,verify/traffic}',
  'raft/slow-disks',
  'routing/groups/{consumer-group-copies,link-calls}',
  '{raft/arbitrary-messages,sim/machines/*}',
  'rpc/{client,streams/stream-port,hostile-clients,official-client,transport-contract,checks/request-scan,limits/budgeted-calls,limits/unread-replies}',
  'rpc/reflection/reflection',
  'setup',
  'sim/{group-removal,interrupted-switch,kept-quota,resend-route,size-limit,topic-retention}',
  'sim/{campaign,rejoin,relay-recovery,run,operator/*}',
].map(testFile)

/** Fuzzers and whole simulator runs. They watch the heap and the defects of their process, so each gets its own. */
const FUZZ = [
  'fuzz/*',
  'sim/{sim,faults,long/*,service/{conditions/*,keeping/*,network/*,sites/*,disk-space,late-receipts,planned-stop,renew,seed,single-history,status}}',
].map(testFile)

/** The tests with real processes that `npm test` runs. */
const SMOKE = [testFile('integration/{command-line,metrics,npm-start}')]

const REAL_PROCESSES = ['test/integration/**/*.test.ts']

/** Tests of the web console in Chromium. */
const BROWSER = ['test/browser/**/*.test.ts']

/** Tests of deploy/monitoring that run `prometheus` or `promtool`. */
const PROMETHEUS = ['test/monitoring/prometheus/**/*.test.ts']

/** Scenarios on hosts that run systemd. Only `.ci/run --full` runs them. */
const LAB = ['test/lab/**/*.test.ts']

/** Power cuts of a QEMU guest. Only `.ci/run --full` runs them. */
const GUEST = ['test/machines/guest/*.test.ts']

/** Tests of the package, the archive, the Helm chart, zsh and fish, and the Node versions. Only `.ci/run --full` runs them. */
const RELEASE = ['test/release/**/*.test.ts', testFile('integration/package')]

/** Rolling upgrades from every release. Only `.ci/run --full` runs them. */
const UPGRADE = ['test/upgrade/*.test.ts']

/** The same programs on a release and on this build. Only `.ci/run --full` runs `known-breaks`. */
const COMPATIBILITY = [testFile('compatibility/{releases,known-breaks}')]

/** The chart and the manifest against a Kubernetes control plane. Only `.ci/run --full` runs them. */
const KUBERNETES = ['test/kubernetes/*.test.ts']

/** deploy/ on a Docker engine, and on three kubelets. Only `.ci/run --full` runs them. */
const COMPOSE = [testFile('machines/containers/compose'), testFile('machines/containers/ephemeral')]
const KUBELET = [testFile('machines/containers/kubelet')]

/** The HTTP API with schemathesis, curl, PHP and HAProxy. Only `.ci/run --full` runs them. */
const HTTP = ['test/interop/http/*.test.ts']

/** Backups in SeaweedFS. Only `.ci/run --full` runs them. */
const OBJECT_STORAGE = ['test/object-storage/*.test.ts']

/** Separate, frozen and missing disks, blocked log output, and a reverted disk. Only `.ci/run --full` runs them. */
const HOST_FAULTS = ['test/host-faults/*.test.ts', testFile('integration/diverged-history')]

/** Whole guides, the handling of backups and data directories, and the chaos runner from outside. Each starts dozens of processes. Only `.ci/run --full` runs them. */
const PROCEDURES = [
  testFile(
    'integration/{vm-guide,backups,folders,containers,init-groups,securing,migrate,drill,jepsen,jepsen-ends,porcupine}',
  ),
]

/** `migrate` with Apache RocketMQ as the old cluster. Only `.ci/run --full` runs it. */
const MIGRATION = ['test/migration/**/*.test.ts']

/** Compares messages with those of Apache RocketMQ. Only `.ci/run --full` runs it. */
const DIFFERENTIAL = ['test/interop/differential/apache.test.ts']

/** Home Assistant, Node-RED, Mosquitto, Spring Boot and Camel. Only `.ci/run --full` runs them. */
const PROGRAMS = ['test/interop/programs/*.test.ts']

/** The commands of docs/tutorials. Only `.ci/run --full` runs them. */
const TUTORIALS = ['test/tutorials/commands.test.ts']

/** Two hours of traffic and faults. Only `.ci/run --full` runs it. */
const SOAK = [testFile('soak/soak')]

/** A timeout only guards against a hang, so it is far above what a busy host needs. */
const TIMEOUT_MS = 600_000
/** harness/ports.ts has one set of ports for each worker. */
const PROCESS_WORKERS = 4

export default defineConfig({
  test: {
    reporters: ['minimal', timesReporter],
    onUnhandledError: (error) => !isClosedTelemetry(error.stack ?? ''),
    projects: [
      project('unit', 0, '100%', {
        include: ['test/**/*.test.ts'],
        exclude: [
          ...ISOLATED,
          ...LINUX,
          ...SLOW,
          ...FUZZ,
          ...REAL_PROCESSES,
          ...BROWSER,
          ...PROMETHEUS,
          ...LAB,
          ...GUEST,
          ...RELEASE,
          ...UPGRADE,
          ...COMPATIBILITY,
          ...KUBERNETES,
          ...COMPOSE,
          ...KUBELET,
          ...HTTP,
          ...OBJECT_STORAGE,
          ...HOST_FAULTS,
          ...MIGRATION,
          ...DIFFERENTIAL,
          ...PROGRAMS,
          ...TUTORIALS,
          ...SOAK,
        ],
        // Starting a process and importing the sources takes longer than most files do.
        isolate: false,
      }),
      project('isolated', 0, '100%', { include: ISOLATED, exclude: LINUX }),
      project('slow', 0, '100%', { include: SLOW, exclude: LINUX, isolate: false }),
      project('linux', 0, '100%', { include: LINUX }),
      project('fuzz', 0, '100%', { include: FUZZ }),
      project('smoke', 1, PROCESS_WORKERS, { include: SMOKE }),
      project('integration', 1, PROCESS_WORKERS, {
        include: REAL_PROCESSES,
        exclude: [...SMOKE, ...RELEASE, ...HOST_FAULTS, ...PROCEDURES],
      }),
      project('procedures', 1, PROCESS_WORKERS, { include: PROCEDURES }),
      project('browser', 2, 2, { include: BROWSER }),
      project('prometheus', 3, 1, { include: PROMETHEUS }),
      project('lab', 4, 1, { testTimeout: 900_000, hookTimeout: 1_200_000, include: LAB }),
      project('guest', 4, 1, { testTimeout: 1_200_000, hookTimeout: 1_200_000, include: GUEST }),
      project('release', 5, 1, { include: RELEASE }),
      project('upgrade', 5, 1, { testTimeout: 900_000, include: UPGRADE }),
      project('compatibility', 5, 1, { include: COMPATIBILITY }),
      project('kubernetes', 5, 1, { include: KUBERNETES }),
      project('compose', 5, 1, { hookTimeout: 1_200_000, include: COMPOSE }),
      project('kubelet', 5, 1, { hookTimeout: 1_200_000, include: KUBELET }),
      project('http', 5, 1, { include: HTTP }),
      project('object-storage', 5, 1, { include: OBJECT_STORAGE }),
      project('host-faults', 5, 1, { include: HOST_FAULTS }),
      project('migration', 6, 1, { include: MIGRATION }),
      project('differential', 7, 1, { testTimeout: 900_000, include: DIFFERENTIAL }),
      project('programs', 8, 1, { include: PROGRAMS }),
      project('tutorials', 9, 1, { include: TUTORIALS }),
      project('soak', 10, 1, { include: SOAK }),
    ],
  },
})

/** Projects with the same `groupOrder` run together, and lower groups finish first. Groups above 0 start real processes. */
function project(name: string, groupOrder: number, maxWorkers: number | string, options: object) {
  const setupFiles = ['test/support/property-seed.ts', 'test/support/byte-equality.ts']
  if (groupOrder > 0) setupFiles.push('test/support/real-processes.ts')
  const defaults = { testTimeout: TIMEOUT_MS, hookTimeout: TIMEOUT_MS }
  return {
    test: { ...defaults, ...options, name, maxWorkers, setupFiles, pool: 'forks', sequence: { groupOrder } },
  }
}

function testFile(name: string): string {
  return `test/${name}.test.ts`
}

/**
 * The official client stops listening to a telemetry stream when it closes it. If the node is killed before that
 * stream ends, the stream's error is unhandled. That says nothing about the node.
 */
function isClosedTelemetry(stack: string): boolean {
  return stack.includes('UNAVAILABLE') && /rocketmq-client-nodejs.*TelemetrySession/.test(stack)
}
