/** The files on which each part of the full run depends. Between releases, only a change to one of them outdates a pass. */

/**
 * @typedef {object} Inputs
 * @property {RegExp} parts
 * @property {RegExp[]} ignores Every other file is an input, so a new file is one until it is listed here.
 * @property {boolean} [plantsBugs] The command takes `--files`, and then plants only the bugs in these source files.
 */

const PROSE = /^docs\/|\.md$|^LICENSE$/
const MANIFESTS = /^deploy\//
const BENCHMARKS = /^bench\//
const CONSOLE_PAGES = /^src\/console\/browser\//
const SIMULATORS = /^test\/(sim|tools\/mutants)\//
/** No file imports a test file. */
const TEST_FILES = /\.test\.ts$/
/** The test files that are neither simulations nor reference models. */
const ORDINARY_TEST_FILES = /^test\/(?!sim\/).*(?<!model|model\.slow)\.test\.ts$/
/** The code that serves messages, and its unit tests. The simulators and the chaos runs cover it. */
const DATA_PATH =
  /^(src|test)\/(raft|broker|routing|dledger\/(replication|relay)|frontends\/(amqp|classic|grpc|http|ledger|mqtt))\//

const NOT_SIMULATED = [PROSE, MANIFESTS, BENCHMARKS, CONSOLE_PAGES, ORDINARY_TEST_FILES]
const NOT_IN_MEMBERS = [PROSE, MANIFESTS, CONSOLE_PAGES, SIMULATORS]

/**
 * The first matching row holds. A part without a row depends on every file.
 * @type {Inputs[]}
 */
// biome-ignore format: one row per line
const INPUTS = [
  { parts: /^sim(-|$)/, ignores: NOT_SIMULATED },
  { parts: /^mutants-/, ignores: NOT_SIMULATED, plantsBugs: true },
  { parts: /^jepsen-broken$/, ignores: [...NOT_IN_MEMBERS, TEST_FILES], plantsBugs: true },
  { parts: /^(jepsen|interop|classic|deployed|mqtt|jms|upgrade-classic)(-|$)/, ignores: [...NOT_IN_MEMBERS, TEST_FILES] },
  { parts: /^(soak|guest|upgrade)$/, ignores: NOT_IN_MEMBERS },
  // The guard reads the changelog, and the reference of the metrics.
  { parts: /^compatibility$/, ignores: [/^docs\/(?!reference\/)/, MANIFESTS, BENCHMARKS, CONSOLE_PAGES, SIMULATORS] },
  // These parts run the commands of docs/operating.
  { parts: /^(lab-\d+|compose|kubelet)$/, ignores: [/^docs\/(?!operating\/)|^(?!docs\/).*\.md$/, /^test\/(?!suites\/(lab|containers)\/).*\.test\.ts$/, BENCHMARKS, CONSOLE_PAGES, SIMULATORS, DATA_PATH] },
]

/**
 * What must run again after `files` have changed.
 * @param {string} name
 * @param {string[]} files
 * @returns {'nothing' | 'everything' | string[]} A list names the source files whose planted bugs must run.
 */
export function affectedBy(name, files) {
  const { ignores = [], plantsBugs = false } = INPUTS.find(({ parts }) => parts.test(name)) ?? {}
  const inputs = files.filter((file) => !ignores.some((pattern) => pattern.test(file)))
  if (inputs.length === 0) return 'nothing'
  // Any input outside src may belong to a checker. These names also need no quotes in a command.
  return plantsBugs && inputs.every((file) => /^src\/[\w./-]+$/.test(file)) ? inputs : 'everything'
}
