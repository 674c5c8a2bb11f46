/** The combinations of a library and a form of endpoints that the manual describes. */
import { join } from 'node:path'
import { type Language, type LanguageName, LANGUAGES } from '../driver/languages.ts'
import { ADDRESSES, CLIENT_NAME, HOSTS } from './site.ts'

/** The flags of the `init` whose snippets a row uses. */
export const INIT_FLAGS = {
  name: ['--hosts', HOSTS.join(), '--client-name', CLIENT_NAME],
  addresses: ['--hosts', ADDRESSES.join()],
  hosts: ['--hosts', HOSTS.join()],
} as const

export interface Row {
  readonly form: string
  readonly language: Language
  readonly snippets: keyof typeof INIT_FLAGS
  readonly hasPush: boolean
  /** Replaces the endpoints of the snippet. */
  readonly endpoints?: string
  readonly pauseMsMax: number
}

const PAUSE_MS_MAX = 2_000
/** Go dials a dead configured address for 5 s at each route refresh, under a lock that all calls need. */
const GO_DIAL_MS = 5_000

const [JAVA, GO, PYTHON] = [named('java'), named('go'), named('python')]
const OLDEST_JAVA: Language = {
  ...JAVA,
  library: 'rocketmq-client-java 5.0.0',
  paths: { source: 'java-oldest', build: 'java-oldest' },
}
const NEWEST_JAVA: Language = {
  ...JAVA,
  library: 'rocketmq-client-java 5.2.2',
  paths: { source: 'java', build: 'java-newest' },
  steps: (folder) =>
    JAVA.steps(folder).map((step) => (step[0] === 'mvn' ? [...step, '-Dclient.version=5.2.2'] : step)),
}
/** The consumer of the first release, 5.0.1, has no TLS. */
const OLDEST_PYTHON: Language = {
  ...PYTHON,
  library: 'rocketmq-python-client 5.0.6',
  paths: { source: 'python', build: 'python-oldest' },
  steps: (folder) => [
    ...PYTHON.steps(folder),
    [join(folder, 'venv', 'bin', 'pip'), 'install', '-q', '--no-deps', 'rocketmq-python-client==5.0.6'],
  ],
}
const ONE_HOST = { endpoints: `${HOSTS[0]}:8081` }

export const ROWS: readonly Row[] = [
  ...LANGUAGES.map((language) => row('name', language, { hasPush: language.name !== 'rust' })),
  row('addresses', JAVA, { snippets: 'addresses' }),
  row('addresses', GO, { snippets: 'addresses' }),
  row('hosts', JAVA, { snippets: 'hosts' }),
  row('one', JAVA, ONE_HOST),
  // Go's push consumer drops its assignments when the configured address does not answer.
  row('one', GO, { ...ONE_HOST, hasPush: false, pauseMsMax: GO_DIAL_MS + PAUSE_MS_MAX }),
  row('newest', NEWEST_JAVA, {}),
  row('oldest', OLDEST_JAVA, {}),
  row('oldest-one', OLDEST_JAVA, ONE_HOST),
  row('oldest', OLDEST_PYTHON, { hasPush: false }),
]

function row(form: string, language: Language, changes: Partial<Row>): Row {
  return { form, language, snippets: 'name', hasPush: true, pauseMsMax: PAUSE_MS_MAX, ...changes }
}

function named(name: LanguageName): Language {
  return LANGUAGES.find((language) => language.name === name) as Language
}
