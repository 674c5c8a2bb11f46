/** The options of a run. */
import { parseArgs } from 'node:util'
import { CASES, GROUP_CASES } from './cases.ts'
import { LANGUAGES } from './languages.ts'
import type { Named } from './results.ts'

export const KILLS = ['leader-killed', 'node-killed'] as const
export type Kill = (typeof KILLS)[number]
/** The programs of `examples`, as one case. */
export const EXAMPLES_CASE = 'examples'

/** With two broker groups, where topics are created: on both, or only on the one that clients are not connected to. */
export const LAYOUTS = ['both', 'remote'] as const
export type Layout = (typeof LAYOUTS)[number]

export const EXIT_CODES = `The exit code is 0 if nothing failed, 1 if something did, 64 for wrong usage. A run also fails if a client's tools
are missing, if no case runs, or if a client or case that the options name does not run.`

export const USAGE = `npm run interop -- [options]     the official clients of five languages against a group of three
  --language go,java   only these languages (node, java, go, python, rust)
  --case push,tag      only these cases; leader-killed, node-killed and examples are cases too
  --ci                 the share of CI: short traffic, the connected node killed for node and go only, TLS for
                       normal and push only, long timeouts, and no bounds on lateness
  --auth               every case with access control enforced and a least-privilege user for each client;
                       without it, only the access cases, push and transaction run with credentials
  --seconds 60         length of the traffic in which a member is killed
  --rate 60            sends a second of each language in it
  --tls off|on|both    which connections the cases use (both)
  --groups 2           two joined broker groups, with all clients connected to the first (1)
  --topics both,remote with two groups, a pass with topics on both groups, and one with topics only on the second
  --classic            the classic Remoting clients instead, with options of their own (--classic --help)
  --deployed           failover with the files and snippets of init instead (--deployed --help)
  --mqtt               the MQTT clients instead (--mqtt --help)
  --list               the cases, and what each library lacks, as tables of Markdown

${EXIT_CODES}
`

export interface RunOptions {
  readonly languages: readonly string[]
  readonly named: Named
  readonly cases: readonly string[]
  readonly ci: boolean
  readonly auth: boolean
  readonly seconds: number
  readonly rate: number
  readonly tls: readonly boolean[]
  readonly groups: 1 | 2
  /** Empty with one group. */
  readonly layouts: readonly Layout[]
  readonly list: boolean
}

/** What the arguments ask for, or the sentence of what is wrong with them. */
export function optionsOf(args: readonly string[]): RunOptions | string {
  try {
    const { values } = parseArgs({
      args: [...args],
      options: {
        language: { type: 'string', default: 'all' },
        case: { type: 'string', default: 'all' },
        ci: { type: 'boolean', default: false },
        auth: { type: 'boolean', default: false },
        seconds: { type: 'string' },
        rate: { type: 'string' },
        tls: { type: 'string', default: 'both' },
        groups: { type: 'string', default: '1' },
        topics: { type: 'string' },
        list: { type: 'boolean', default: false },
      },
    })
    const languages = LANGUAGES.map((language) => language.name)
    const cases = [...CASES.map((one) => one.name), ...KILLS, EXAMPLES_CASE]
    const groups =
      values.groups === '1'
        ? 1
        : values.groups === '2'
          ? 2
          : wrong(`--groups is 1 or 2, not ${values.groups}`)
    const layouts = chosen('topic layout', values.topics ?? 'all', LAYOUTS)
    const wanted = chosen('case', values.case, cases)
    const unavailable =
      groups === 1 ? wanted.filter((name) => GROUP_CASES.some((one) => one.name === name)) : []
    if (groups === 1 && values.topics !== undefined) wrong('--topics needs --groups 2')
    if (values.case !== 'all' && unavailable.length > 0)
      wrong(`--case ${unavailable.join(',')} needs --groups 2`)
    return {
      languages: chosen('language', values.language, languages),
      named: { clients: namedIn(values.language), cases: namedIn(values.case) },
      cases: wanted.filter((name) => !unavailable.includes(name)),
      ci: values.ci,
      auth: values.auth,
      seconds: positive('seconds', values.seconds ?? (values.ci ? '20' : '60')),
      rate: positive('rate', values.rate ?? (values.ci ? '30' : '60')),
      tls: { off: [false], on: [true], both: [false, true] }[values.tls] ?? wrong(`--tls ${values.tls}`),
      groups,
      layouts: groups === 1 ? [] : LAYOUTS.filter((layout) => layouts.includes(layout)),
      list: values.list,
    }
  } catch (error) {
    return (error as Error).message
  }
}

export function chosen(what: string, text: string, known: readonly string[]): string[] {
  if (text === 'all') return [...known]
  const names = text.split(',')
  const strange = names.find((name) => !known.includes(name))
  if (strange !== undefined) wrong(`there is no ${what} '${strange}'`)
  return names
}

/** The names that the value of a list option spells out. */
export function namedIn(text: string): string[] {
  return text === 'all' ? [] : text.split(',')
}

function positive(what: string, text: string): number {
  const value = Number(text)
  return Number.isSafeInteger(value) && value > 0 ? value : wrong(`--${what} ${text}`)
}

function wrong(sentence: string): never {
  throw new Error(sentence)
}
