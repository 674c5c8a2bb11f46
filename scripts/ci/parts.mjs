/** The parts of `.ci/run`, in the order in which they start. */

/**
 * @typedef {object} Part
 * @property {string} name
 * @property {string} command Bash runs it in the project's root.
 * @property {number} secondsMax Guards against a hang, so it is several times the usual duration.
 * @property {string} [lane] Different lanes run side by side. A part without a lane runs alone.
 * @property {boolean} [isBackground] The part has the lowest priority, so no part of another lane waits for it.
 * @property {boolean} [isStatic] The command has no tests to count.
 * @property {boolean} [acceptsCi] The full run accepts a pass of the same command in a plain run on the same files.
 * @property {number} [firstSeed] The value of `$FIRST_SEED` in the command, which the run takes from the record.
 */

/** Real processes run on the newest long-term release of Node. All else runs on the host's Node. */
const LTS = '.ci/with-tools node26'
const MUTANT_SHARDS = 2
const LAB_SHARDS = 4
/** A part in the background can get almost no CPU time for an hour, as beside the lab. */
const BACKGROUND_SECONDS_MAX = 14_400
/** A simulation of CI may have to wait for CPU time until all other parts have ended. */
const SAMPLE_SECONDS_MAX = 4800

const VITEST = 'npx vitest run --project'
const JEPSEN = `${LTS} npm run jepsen --`
const INTEROP = `${LTS} npm run interop --`
/** A simulation has no deadlines, so it can use the CPU time that real processes leave while they wait. */
const IDLE_SIM = 'nice -n 19 npm run sim --'
const BACKGROUND_SIM = `${IDLE_SIM} --workers 1`
const PROTOCOLS = 'queue,classic-pull,mqtt,jms'
const LEADER_FAULTS = 'kill-leader,kill-all,restart-leader,pause-leader,isolate-leader,split-leader'

/**
 * The full run also fuzzes longer, and gives the property tests and the chaos campaigns new inputs from `seed`.
 * @param {boolean} isFull
 * @param {string} seed
 * @returns {Part[]}
 */
export function partsOf(isFull, seed) {
  const inputs = isFull ? `FUZZ_REQUESTS=${process.env.FUZZ_REQUESTS ?? 100_000} PROPERTY_SEED=${seed} ` : ''
  return [
    part('test', 1200, `${inputs}.ci/as-user npm test && ${inputs}${VITEST} linux`),
    { ...part('format', 300, 'npm run format:check'), isStatic: true },
    { ...part('lint', 600, 'npm run lint'), isStatic: true },
    { ...part('types', 300, 'npm run types'), isStatic: true },
    ...(isFull ? simulations() : sampledSimulations()),
    { ...part('integration', 4800, `${LTS} ${VITEST} integration`), acceptsCi: true },
    ...(isFull ? [part('slow', 6000, `${inputs}${VITEST} slow --project fuzz`)] : slowTests()),
    ...lane('processes', [
      part('browser', 1500, `.ci/with-tools browser ${LTS} ${VITEST} browser`),
      part('prometheus', 900, `.ci/with-tools prometheus ${LTS} ${VITEST} prometheus`),
      part('jms', 1200, `${INTEROP} --jms`),
      part('counts', 900, 'npm run bench -- counts'),
      part('compatibility', 1200, `${LTS} ${VITEST} compatibility`),
    ]).map((one) => ({ ...one, acceptsCi: true })),
    ...(isFull ? [...sharedCampaigns(seed), ...exclusiveCampaigns(seed)] : samples()),
  ]
}

/** The fuzzers have no deadlines, so they use the CPU time that the real processes of the later parts leave. */
function slowTests() {
  const fuzz = part('fuzz', SAMPLE_SECONDS_MAX, `nice -n 10 ${VITEST} fuzz --testTimeout 0`)
  return [part('slow', 3000, `${VITEST} slow`), ...lane('fuzz', [fuzz])]
}

/** With `--ci`, chaos and interop runs judge no durations, so they can share the host. */
// biome-ignore format: one part per line
function samples() {
  return lane('processes', [
    part('jepsen', 1500, `${JEPSEN} campaign --ci --seed 1 --rate 150 --sample 2`),
    part('jepsen-mqtt-jms', 900, `${JEPSEN} --ci --seed 1 --rate 100 --workload mqtt,jms,shop --once --time 5 --nemesis transfer-leader,kill-leader,kill-follower`),
    part('interop', 1200, `${INTEROP} --ci --language node`),
    part('interop-groups', 900, `${INTEROP} --ci --language node,java --groups 2 --topics both --tls off --case spread,prompt,check-back,fifo,lite`),
    part('classic', 900, `${INTEROP} --ci --classic --client java5`),
    part('mqtt', 600, `${INTEROP} --ci --mqtt --client node`),
  ])
}

/** The fixed seeds of CI use the CPU time that all later parts leave. Two lanes can fill two idle cores. */
// biome-ignore format: one part per line
function sampledSimulations() {
  return [
    ...lane('service simulator', [simulation('sim-service', `${BACKGROUND_SIM} --ring service --seeds 5`, SAMPLE_SECONDS_MAX)]),
    simulation('sim-delivery', `${BACKGROUND_SIM} --ring delivery --seeds 50`, SAMPLE_SECONDS_MAX),
    simulation('sim-client', `${BACKGROUND_SIM} --ring client --first 2 --seeds 8`, SAMPLE_SECONDS_MAX),
    simulation('sim-operator', `${IDLE_SIM} --ring operator --depth 1 --seeds 20 --site-depth 4 --site-seeds 10 --scope 1`, SAMPLE_SECONDS_MAX),
    simulation('sim', `${IDLE_SIM} --seeds 24`, SAMPLE_SECONDS_MAX),
    simulation('sim-ledger', `${IDLE_SIM} --short --ring core --machine ledger --seeds 40`, SAMPLE_SECONDS_MAX),
  ]
}

/** Each simulation runs new seeds for its time. The numbers of seeds are minimums, in case other parts take the CPU. */
// biome-ignore format: one part per line
function simulations() {
  const timed = (seconds) => `${IDLE_SIM} --first $FIRST_SEED --seconds ${seconds}`
  return [
    simulation('sim', `${timed(3600)} --aims --seeds 1500`),
    simulation('sim-ledger', `${timed(180)} --short --ring core --machine ledger --seeds 100`),
    simulation('sim-service', `${timed(2700)} --ring service --seeds 10`),
    simulation('sim-directed', `${timed(300)} --ring directed --seeds 30`),
    simulation('sim-machines', 'PROPERTY_SEED=$FIRST_SEED MACHINE_SECONDS=750 MACHINE_SEEDS=100 nice -n 19 npx vitest run test/sim/machines/{seeds,forks}.slow.test.ts'),
    simulation('sim-sites', `${timed(1200)} --ring sites --seeds 50`),
    simulation('sim-delivery', `${timed(1800)} --ring delivery --seeds 500`),
    simulation('sim-diagnosis', `${timed(300)} --ring diagnosis --seeds 20`),
    simulation('sim-network', `${timed(600)} --ring network --seeds 10`),
    simulation('sim-client', `${timed(600)} --ring client --seeds 100`),
    simulation('sim-operator', `${timed(600)} --ring operator --depth 2 --seeds 125 --site-depth 0 --site-seeds 0`),
    simulation('sim-operator-sites', `${timed(180)} --ring operator --depth 0 --seeds 0 --site-depth 6 --site-seeds 250`),
  ]
}

/** These parts judge no pauses, so they share the host with the soak. */
// biome-ignore format: one part per line
function sharedCampaigns(seed) {
  return [
    ...lane('soak', [part('soak', 9000, `PROPERTY_SEED=${seed} ${LTS} ${VITEST} soak`)]),
    ...lane('processes', [
      part('upgrade', 1800, `${LTS} ${VITEST} upgrade`),
      part('upgrade-classic', 1800, `${INTEROP} --classic --upgrade --client java4,java5,go`),
      part('cli-groups', 1800, `CLI_GROUPS=2 ${LTS} ${VITEST} integration $(grep -rl --include=*.test.ts cli-cluster.ts test/suites/integration)`),
      part('jepsen-failovers', 1800, `${JEPSEN} --ci --seed 1 --rate 40 --sites 2 --workload failover --once --nemesis site-failover,site-failover-split,site-failover,site-switch`),
      part('jepsen-stores', 1800, `${JEPSEN} --ci --seed ${seed} --time 180 --rate 100 --workload store,store-elected --once --nemesis ${LEADER_FAULTS},kill-leader,kill-follower,pause-follower,transfer-leader,power-cut-all`),
      part('mqtt', 900, `.ci/with-tools mqtt ${INTEROP} --mqtt --client node,mosquitto,python,java`),
      part('programs', 3600, `.ci/with-tools programs ${LTS} ${VITEST} programs`),
      part('guest', 3600, `.ci/with-tools guest test/suites/guest/isolate.sh ${VITEST} guest`),
      part('release', 1800, `.ci/with-tools release ${VITEST} release`),
      { ...part('workflow', 300, '.ci/with-tools release actionlint'), isStatic: true },
      part('http', 1200, `.ci/with-tools http ${LTS} ${VITEST} http`),
      part('kubernetes', 1800, `.ci/with-tools kubernetes ${VITEST} kubernetes`),
      part('object-storage', 1200, `.ci/with-tools object-storage ${LTS} ${VITEST} object-storage`),
      part('migration', 1200, `${LTS} ${VITEST} migration`),
      part('differential', 1800, `${LTS} ${VITEST} differential`),
      part('tutorials', 3600, `.ci/with-tools http ${LTS} ${VITEST} tutorials`),
    ]),
  ]
}

/** These parts enforce pause bounds or saturate two cores, so each runs alone. */
// biome-ignore format: one part per line
function exclusiveCampaigns(seed) {
  return [
    part('jepsen', 5400, `.ci/with-tools nftables ${JEPSEN} campaign --seed ${seed} --rate 150`),
    part('jepsen-broken', 5400, `${JEPSEN} broken --seed 7`),
    part('jepsen-protocols', 1800, `${JEPSEN} --seed 1 --rate 60 --workload classic-orderly,mqtt,jms --once --nemesis transfer-leader,transfer-leader,kill-follower,${LEADER_FAULTS},one-way-to-leader,backup-restore`),
    part('jepsen-groups', 1800, `${JEPSEN} groups --seed 1 --rate 150 --time 180`),
    part('jepsen-space', 1800, `${JEPSEN} --seed 1 --rate 50 --workload queue,delay,transactions,purge --once --nemesis purge,purge+kill-leader,compact,compact+kill-leader,reserve-reached-all,reserve-reached-follower`),
    part('jepsen-restores', 1800, `${JEPSEN} groups --seed 2 --rate 100 --once --nemesis restore-group,restore-all,add-group`),
    part('jepsen-switches', 1800, `${JEPSEN} --seed 1 --rate 50 --sites 2 --workload ${PROTOCOLS} --once --nemesis ${'site-switch,'.repeat(6)}site-switch-crash,site-switch-crash`),
    part('jepsen-three-sites', 1800, `${JEPSEN} --seed 1 --rate 50 --sites 3 --workload ${PROTOCOLS} --once`),
    // A classic client closes its connection if a rebalance waits 1 s for an answer, which fails its other calls.
    part('classic', 3000, `${INTEROP} --classic --old`),
    part('classic-groups', 1800, `${INTEROP} --classic --groups 2 --auth --tls on`),
    // At the default rate, five clients at once can saturate two cores, and sends then time out with or without a failover.
    part('interop', 3600, `${INTEROP} --seconds 20 --rate 30`),
    // Six members and five clients saturate two cores, so the latency between groups is judged in a part of its own.
    part('interop-groups', 3600, `${INTEROP} --groups 2 --topics both --tls off --ci --rate 15`),
    part('interop-latency', 1200, `${INTEROP} --groups 2 --topics both --tls off --case prompt`),
    part('deployed', 1800, `${INTEROP} --deployed --form name`),
    // The form `name` includes Rust, for which the members must accept plaintext. All other forms share members that require TLS.
    part('deployed-forms', 1800, `${INTEROP} --deployed --form addresses,hosts,one,oldest,oldest-one,newest`),
    part('failover', 1800, `.ci/with-tools failover ${INTEROP} --failover`),
    // The lab and the archive copy Node to other hosts, where the shared libraries of conda-forge's build are missing.
    ...shardsOf(LAB_SHARDS).map((shard) => part(`lab-${shard}`, 3600, `.ci/with-tools lab ${VITEST} lab --shard ${shard}/${LAB_SHARDS}`)),
    part('compose', 2400, `.ci/with-tools compose ${VITEST} compose`),
    part('kubelet', 3000, `.ci/with-tools kubelet ${VITEST} kubelet`),
    part('procedures', 1800, `${LTS} ${VITEST} procedures`),
    part('host-faults', 1800, `${LTS} ${VITEST} host-faults`),
    ...shardsOf(MUTANT_SHARDS).map((shard) => part(`mutants-${shard}`, 9000, `npm run mutants -- --shard ${shard}/${MUTANT_SHARDS}`)),
  ]
}

/** @type {(length: number) => number[]} */
function shardsOf(length) {
  return Array.from({ length }, (_, index) => index + 1)
}

/** @type {(name: string, secondsMax: number, command: string) => Part} */
function part(name, secondsMax, command) {
  return { name, secondsMax, command }
}

/** @type {(name: string, command: string, secondsMax?: number) => Part} */
function simulation(name, command, secondsMax = BACKGROUND_SECONDS_MAX) {
  return { ...part(name, secondsMax, command), lane: 'simulators', isBackground: true }
}

/** @type {(name: string, parts: Part[]) => Part[]} */
function lane(name, parts) {
  return parts.map((one) => ({ ...one, lane: name }))
}
