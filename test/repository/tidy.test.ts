/** The order of the house: layers, circles, dead files, pure folders, shape of files, tests, loose ends. */
import { describe, expect, test } from 'vitest'
import * as levels from '../../src/broker/machine/levels.ts'
import {
  cycles,
  deadFiles,
  importGraph,
  importsOf,
  layerFaults,
  layerOf,
  type Layers,
  resolveFrom,
  testedFiles,
} from '../support/source/import-graph.ts'
import {
  declaresPurity,
  focusFaults,
  isTypesOnly,
  pathFaults,
  purityFaults,
  shapeFaults,
  todoFaults,
} from '../support/source/source-rules.ts'
import { filesBelow, has, textOf } from '../support/tree.ts'

const FOUNDATIONS = ['base', 'config', 'store', 'observe', 'rpc']
const BROKER = ['broker', 'broker/machine']
/** The protocol-independent services of a member. */
const SERVICES = ['admin', 'health', 'cluster']
/** What every front end may import. */
const CORE = ['base', 'rpc', 'auth', ...BROKER, 'routing', ...SERVICES, 'messaging', 'core']

/** Each decodes one protocol and calls the layers below. None imports another. */
const FRONT_ENDS = ['grpc', 'http', 'classic', 'mqtt', 'amqp', 'ledger', 'admin'].map(
  (name) => `frontends/${name}`,
)

/** What each layer may import beside itself. Imports go down only, so a layer names only layers listed before it. */
const LAYERS: Layers = {
  base: [],
  config: ['base'],
  store: ['base'],
  observe: ['base', 'config'],
  'rpc/http2': ['base'],
  rpc: ['base', 'store', 'rpc/http2'],

  auth: ['base', 'rpc'],

  raft: ['base'],
  dledger: ['base', 'store', 'rpc', 'raft'],

  'broker/machine': ['base'],
  broker: ['base', 'config', 'dledger', 'broker/machine'],
  namesrv: ['base', 'config', 'rpc', 'dledger'],
  client: ['base', 'store', 'rpc'],
  load: ['base', 'config', 'rpc'],

  routing: ['base', 'config', 'observe', 'raft', 'dledger', ...BROKER],
  backup: ['base', 'config', 'store', 'rpc', 'dledger', ...BROKER],
  admin: [...FOUNDATIONS, 'raft', 'dledger', ...BROKER, 'routing'],
  health: [...FOUNDATIONS, 'raft', 'dledger', ...BROKER, 'client', 'routing', 'admin'],
  cluster: ['base', 'config', 'rpc', 'dledger', ...BROKER, 'client', 'routing', 'admin'],
  messaging: ['base', 'observe', 'rpc', 'dledger', ...BROKER, 'auth', 'routing', 'cluster'],
  core: [
    'base',
    'config',
    'observe',
    'rpc',
    'dledger',
    ...BROKER,
    'auth',
    'routing',
    ...SERVICES,
    'messaging',
  ],

  'frontends/grpc': [...CORE, 'config', 'observe'],
  'frontends/http': [...CORE, 'observe'],
  'frontends/classic': [...CORE, ...FOUNDATIONS, 'raft', 'dledger', 'namesrv'],
  'frontends/mqtt': [...CORE, 'config', 'observe'],
  'frontends/amqp': [...CORE, 'config', 'observe'],
  'frontends/ledger': [...CORE, 'dledger'],
  'frontends/admin': [...CORE, 'config', 'dledger', 'backup'],
  // The console listens before a member opens and while the member reopens, so it cannot be built on the member's core.
  'console/server': [
    'base',
    'config',
    'observe',
    'rpc',
    'auth',
    ...BROKER,
    'client',
    'admin',
    'health',
    'messaging',
  ],

  member: [
    ...FOUNDATIONS,
    'auth',
    'raft',
    'dledger',
    ...BROKER,
    'namesrv',
    'routing',
    ...SERVICES,
    'messaging',
    'core',
    ...FRONT_ENDS,
    'console/server',
  ],
  // `migrate` is a client of the classic protocol, and uses its codec and its message format.
  ops: [
    ...FOUNDATIONS,
    'raft',
    'dledger',
    ...BROKER,
    'namesrv',
    'client',
    'load',
    'backup',
    ...SERVICES,
    'messaging',
    'frontends/classic',
  ],
  cli: [
    ...FOUNDATIONS,
    'auth',
    'raft',
    'dledger',
    ...BROKER,
    'namesrv',
    'client',
    'load',
    'backup',
    ...SERVICES,
    'frontends/classic',
    'member',
    'ops',
  ],
  testing: ['base', 'rpc', 'broker', 'client', 'ops'],

  // It runs in a browser. Of every layer but `base` it imports types only.
  'console/browser': ['base', 'rpc', 'broker', 'health', 'console/server'],
}

const BROKER_API = /^broker\/(?:api\/|machine\/levels\.ts$)/

/** What the services may use of `rpc`: the plain types of dledger.v1, and the limits that they report. */
const PROTOCOL_FREE_RPC = /^rpc\/(?:generated\/(?!apache-)|draft\.ts$|limits\/)/
/** The storage format of a message is `apache.rocketmq.v2.Message`. */
const STORED_MESSAGE_DECODER = 'admin/message-details.ts'
/** The listener of the metrics and probes uses the TLS settings of the client port. */
const HEALTH_LISTENER = 'health/endpoint/'

/** A call of the broker that is the leader's part of a messaging operation. */
const BROKER_OPERATION =
  /\b(?:operations|classic|queueReads)\s*\.(?:send\w*|receive|pull|pop|ack|changeInvisible|release|commitOffset|updateOffset|endTransaction|recall)\(/g
const WAY_TO_LEADER =
  /^(?:routing\/(?:router|retry)\.ts|messaging\/(?:leader(?:-context)?\.ts|path\/(?!operation-call)))/
/** They forward requests in a protocol's own encoding, as members of earlier releases do. */
const ADAPTERS = /^frontends\/(?:grpc\/legacy|classic\/frames)\//

/** A use of a method with which a guard refuses, charges or slows a write, by its name or by a type that has it. */
const GUARD_USE =
  /\b(?:writeRefusal|requireNoEarlyDelivery|RetainedBudget|SendPacer|MemoryAdmission)\b|\b(?:memory|memoryLimit\.group)\??\.admit\(/g
/** The guards, the class that asks them, and the files that construct them or pass them to it. */
const GUARD_OWNERS =
  /^broker\/(?:write\/|wiring\/(?:retention|log)\.ts|broker-options\.ts|retention\/(?:space\/(?:disk-guard|group-disk-space|send-pacer)|keeping\/retained-budget)\.ts)/

/** The ways to a terminal or a command line. `ops` has the port `Operator` instead. */
const TERMINAL =
  /\bprocess\.(?:std(?:in|out|err)|exitCode|exit)\b|\bconsole\.(?:log|error|warn)\(|from '(?:commander|cli-table3|node:readline|node:tty)/

/** Folders whose files reach nothing outside, and the exceptions: the hashes use libraries, and the others use promises. */
const PURE_FOLDERS = ['base', 'raft', 'broker/machine']
const PURE_FILES = ['config/config.ts']
const IMPURE_FILES = [
  'base/crc32.ts',
  'base/encoding/sha256.ts',
  'base/scheduler.ts',
  'base/tasks/mutex.ts',
  'base/tasks/repeat.ts',
  'base/tasks/unless.ts',
]

/** The programs: what they do not reach is dead. */
const ENTRIES = [
  'cli/dledger.ts',
  'cli/dledger-cli.ts',
  'cli/dev/fault-script.ts',
  'client/index.ts',
  // scripts/bundle.mjs puts this file into the client's bundle.
  'client/spool/installed-level.ts',
  'testing/index.ts',
  'testing/dev-entry.ts',
  'console/browser/main.tsx',
  'console/browser/manual/main.ts',
]

/** Files and folders that no test imports, not even through another file of their layer, and what tests them. */
const TESTED_ELSEWHERE: readonly (readonly [path: string, by: string])[] = [
  ['console/browser/', 'test/suites/browser uses the pages in Chromium'],
  ['cli/dev/fault-script.ts', 'test/suites/integration/cli/dev.test.ts runs the partition scripts'],
  ['cli/dledger.ts', 'test/suites/host-faults/log-output.test.ts starts its servers'],
  ['cli/dev/member-program.ts', 'test/suites/integration/cli/dev.test.ts runs its members'],
  [
    'client/spool/installed-level.ts',
    'test/suites/integration/package/package-bundled.test.ts opens spools with it',
  ],
  ['testing/dev-entry.ts', 'test/suites/integration/package/testing.test.ts starts its broker with it'],
  ['messaging/send/sent-by.ts', 'test/frontends/grpc/session/client-commands.test.ts checks with a sender'],
  ['broker/query/sent-message.ts', 'test/frontends/classic/message/stages.slow.test.ts looks up offset ids'],
  ...['admin/home-admin.ts', 'core/holder/holder-families.ts', 'core/holder/home-service.ts'].map(
    (path) =>
      [
        path,
        'test/frontends/mqtt/admin and test/frontends/amqp/admin use them through their services',
      ] as const,
  ),
  [
    'core/holder/client-access.ts',
    'test/frontends/mqtt/access and test/frontends/amqp/access sign in with it',
  ],
  ['broker/restore/copied-spans.ts', 'test/ops/resend exports moved, forwarded and resent messages'],
  ['admin/mqtt-totals.ts', 'test/frontends/mqtt/admin uses it through its service'],
  ...[
    'observe/result-file.ts',
    'ops/bench/',
    'ops/doctor/file-check.ts',
    'ops/import/',
    'ops/member/init-member.ts',
    'ops/restart/restart-ports.ts',
    'ops/topic-restore/restore-topic.ts',
  ].map((path) => [path, 'test/suites/integration runs their commands'] as const),
  ...['auth/sasl-plain.ts', 'base/memory/frame-buffer.ts', 'core/holder/store-calls.ts'].map(
    (path) =>
      [path, 'test/frontends/mqtt and test/frontends/amqp use them through their front ends'] as const,
  ),
  ...[
    'cluster/fan-out/quotas.ts',
    'core/holder/stream-listeners.ts',
    'core/members-handlers.ts',
    'frontends/classic/failover/open-floating-address.ts',
    'frontends/classic/features.ts',
    'frontends/classic/front-end.ts',
    'health/status/member/member-metrics.ts',
    'dledger/membership/init-directory.ts',
  ].map((path) => [path, 'test/suites/integration starts whole members'] as const),
]

const sources = new Map(
  filesBelow(['src'])
    .filter((path) => /\.(?:tsx?|css)$/.test(path))
    .map((path) => [path.slice(4), textOf(path)]),
)
const graph = importGraph(sources)
const tests = filesBelow(['test']).filter((path) => path.endsWith('.ts'))
const texts = filesBelow([
  'src',
  'test',
  'harness',
  'bench',
  'jepsen-like',
  'scripts',
  'bin',
  'proto',
  'docs',
  'deploy',
  '.ci',
])
const ownTexts = [...texts, 'README.md', 'package.json', 'package-lock.json', '.npmrc'].filter(has)

function faultsOf(check: (file: string, text: string) => readonly string[]): string[] {
  return [...sources].flatMap(([file, text]) => check(file, text))
}

function isPure(file: string): boolean {
  if (IMPURE_FILES.includes(file)) return false
  const folder = PURE_FOLDERS.some((pure) => file.startsWith(`${pure}/`))
  return folder || PURE_FILES.includes(file) || declaresPurity(sources.get(file) ?? '')
}

describe('the import graph', () => {
  test('imports go down the layers', () => {
    expect(layerFaults(graph, LAYERS)).toEqual([])
  })

  test('a layer names only layers below it, and no front end names another', () => {
    const order = Object.keys(LAYERS)
    const faults = Object.entries(LAYERS).flatMap(([layer, imports], at) =>
      imports
        .filter(
          (other) =>
            !order.slice(0, at).includes(other) || (FRONT_ENDS.includes(layer) && FRONT_ENDS.includes(other)),
        )
        .map((other) => `${layer} names ${other}`),
    )
    expect(faults).toEqual([])
  })

  test('a member imports only the entry point of a front end, and only for its list', () => {
    const imports = [...graph]
      .filter(([file]) => file.startsWith('member/'))
      .flatMap(([file, targets]) =>
        [...targets]
          .filter((target) => FRONT_ENDS.includes(layerOf(target, LAYERS) ?? ''))
          .map((target) => `${file} imports ${target}`),
      )
    expect(imports.sort()).toEqual(
      FRONT_ENDS.map((layer) => `member/member.ts imports ${layer}/front-end.ts`).sort(),
    )
  })

  test('other layers use the broker through its API', () => {
    const faults = [...graph]
      .filter(([file]) => !file.startsWith('broker/'))
      .flatMap(([file, targets]) =>
        [...targets]
          .filter((target) => target.startsWith('broker/') && !BROKER_API.test(target))
          .map((target) => `${file} imports ${target}`),
      )
    expect(faults).toEqual([])
  })

  test('the API of the broker has only what other layers use, and the broker does not use it', () => {
    const faults = faultsOf((api, text) => {
      if (!api.startsWith('broker/api/')) return []
      const users = [...graph].filter(([, targets]) => targets.has(api)).map(([file]) => file)
      const used = new Set(users.flatMap((file) => sources.get(file)?.match(/\w+/g) ?? []))
      const names = [...text.matchAll(/\{([^}]*)\}/g)].flatMap(([, list]) => list.match(/\w+/g) ?? [])
      return [
        ...names.filter((name) => !used.has(name)).map((name) => `${api} exports the unused ${name}`),
        ...users.filter((file) => file.startsWith('broker/')).map((file) => `${file} imports ${api}`),
      ]
    })
    expect(faults).toEqual([])
  })

  test('the services use no client protocol', () => {
    const faults = [...graph]
      .filter(([file]) => SERVICES.includes(layerOf(file, LAYERS) ?? ''))
      .filter(([file]) => file !== STORED_MESSAGE_DECODER && !file.startsWith(HEALTH_LISTENER))
      .flatMap(([file, targets]) =>
        [...targets]
          .filter((target) => target.startsWith('rpc/') && !PROTOCOL_FREE_RPC.test(target))
          .map((target) => `${file} imports ${target}`),
      )
    expect(faults).toEqual([])
  })

  test('front ends reach the operations of the broker only through the messaging service', () => {
    const faults = faultsOf((file, text) =>
      file.startsWith('frontends/') || file.startsWith('console/')
        ? (text.match(BROKER_OPERATION) ?? []).map((use) => `${file} uses ${use}`)
        : [],
    )
    expect(faults).toEqual([])
  })

  test('only the admission of writes asks the guards', () => {
    const faults = faultsOf((file, text) =>
      GUARD_OWNERS.test(file) ? [] : (text.match(GUARD_USE) ?? []).map((use) => `${file} uses ${use}`),
    )
    expect(faults).toEqual([])
  })

  test('only the adapters know how an operation reaches the leader', () => {
    const faults = [...graph]
      .filter(([file]) => /^frontends\/(?:grpc|http|classic)\//.test(file) && !ADAPTERS.test(file))
      .flatMap(([file, targets]) =>
        [...targets]
          .filter((target) => WAY_TO_LEADER.test(target))
          .map((target) => `${file} imports ${target}`),
      )
    expect(faults).toEqual([])
  })

  test('the messaging service and the HTTP API know no request or response of another protocol', () => {
    const faults = [...graph]
      .filter(([file]) => file.startsWith('messaging/') || file.startsWith('frontends/http/'))
      .filter(([, targets]) => targets.has('rpc/generated/apache-service.ts'))
    expect(faults.map(([file]) => file)).toEqual([])
  })

  test('the console imports only types from the server, and code from base', () => {
    const faults = faultsOf((file, text) =>
      importsOf(file.startsWith('console/browser/') ? text.replace(/^import type [^']*'[^']*'/gm, '') : '')
        .filter(
          (name) => name.startsWith('.') && !/^(?:console\/browser|base)\//.test(resolveFrom(file, name)),
        )
        .map((name) => `${file} imports code from ${name}`),
    )
    expect(faults).toEqual([])
  })

  test('MQTT and AMQP import nothing from the folders of each other', () => {
    const protocolOf = (file: string): string | undefined => /(?:^|\/)(mqtt|amqp)(?:\/|\.ts$)/.exec(file)?.[1]
    const faults = [...graph].flatMap(([file, targets]) =>
      [...targets]
        .filter((target) => protocolOf(file) && protocolOf(target) && protocolOf(file) !== protocolOf(target))
        .map((target) => `${file} imports ${target}`),
    )
    expect(faults).toEqual([])
  })

  test('no files import one another in a circle', () => {
    expect(cycles(graph)).toEqual([])
  })

  test('a program reaches every file', () => {
    expect(deadFiles(graph, ENTRIES)).toEqual([])
  })
})

describe('files', () => {
  test('pure files reach nothing outside', () => {
    expect(faultsOf((file, text) => (isPure(file) ? purityFaults(file, text) : []))).toEqual([])
  })

  test('only the reader of saved files parses YAML', () => {
    const writing = /^import \{(?:\s*(?:type \w+|Document|stringify|visit|is[A-Z]\w+),?)+\s*\} from 'yaml'/gm
    const parses = (text: string): boolean =>
      /(?:from |import\(|require\()'yaml['/]/.test(text.replace(writing, ''))
    expect(faultsOf((file, text) => (parses(text) ? [file] : []))).toEqual(['config/yaml-reader.ts'])
  })

  test('ops uses no terminal', () => {
    expect(faultsOf((file, text) => (file.startsWith('ops/') && TERMINAL.test(text) ? [file] : []))).toEqual(
      [],
    )
  })

  test('each opens with a comment and exports by name', () => {
    expect(faultsOf((file, text) => (file.endsWith('.css') ? [] : shapeFaults(file, text)))).toEqual([])
  })
})

describe('tests', () => {
  const tested = testedFiles(graph, new Map(tests.map((path) => [path, textOf(path)])), LAYERS)
  const unreached = [...sources]
    .filter(([file, text]) => !isTypesOnly(text) && !tested.has(file))
    .map(([file]) => file)
  const covers = (path: string, file: string): boolean =>
    path.endsWith('/') ? file.startsWith(path) : file === path

  test('tests reach each file with code, or the list says what tests it', () => {
    const listed = (file: string): boolean => TESTED_ELSEWHERE.some(([path]) => covers(path, file))
    expect(unreached.filter((file) => !listed(file))).toEqual([])
  })

  test('the list holds nothing that is gone or that tests reach', () => {
    const needless = TESTED_ELSEWHERE.filter(([path]) => !unreached.some((file) => covers(path, file)))
    expect(needless).toEqual([])
  })

  test('the recorder of releases, which no test loads, imports only files that exist', () => {
    const file = 'test/formats/releases/record.ts'
    const names = importsOf(textOf(file)).filter((name) => name.startsWith('.'))
    expect(names.filter((name) => !has(resolveFrom(file, name)))).toEqual([])
  })

  test('none is left out and none runs alone', () => {
    expect(tests.flatMap((path) => focusFaults(path, textOf(path)))).toEqual([])
  })
})

describe('loose ends', () => {
  test('open work names its issue', () => {
    const own = texts.filter((path) => !path.startsWith('test/support/source/source-rules'))
    expect(own.flatMap((path) => todoFaults(path, textOf(path)))).toEqual([])
  })

  test('only the state machine, its activation and the export know a level before the next', () => {
    const { SERVED_LEVEL, ...byName } = levels
    const isOld = (name: string): boolean => name.startsWith('LEGACY_') || byName[name] <= SERVED_LEVEL
    const readsAllLevels = /broker\/(?:machine\/|activation\.ts)|backup\/exported-line\.ts/
    const found = [...sources].flatMap(([file, text]) => {
      const code = readsAllLevels.test(file) ? '' : text.replace(/^\s*(?:\/?\*|\/\/).*/gm, '')
      const names = code.match(/\b(?:[A-Z_]+_LEVEL|LEGACY_\w+)\b/g) ?? []
      return names.filter(isOld).map((name) => `${file}: ${name}`)
    })
    expect(found).toEqual([])
  })

  test('no code breaks a path that has a space', () => {
    const code = texts.filter((path) => /\.(?:tsx?|[cm]js)$/.test(path) && !path.includes('source-rules'))
    expect(code.flatMap((path) => pathFaults(path, textOf(path)))).toEqual([])
  })

  test('no file names a package registry or a folder of one machine', () => {
    // Put together here, so that this file names none either.
    const hosts = ['npmjs', 'yarnpkg'].map((name) => `registry.${name}`)
    const folders = ['home', 'Users', 'root', 'work'].map((name) => `/${name}/`)
    const places = [...hosts, ...folders]
    const found = ownTexts.flatMap((path) =>
      places.filter((place) => textOf(path).includes(place)).map((place) => `${path}: ${place}`),
    )
    expect(found).toEqual([])
  })
})
