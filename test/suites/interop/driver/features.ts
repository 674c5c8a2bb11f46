/** What each published library can do, by version: data for the runs, for the table and for people. */
import type { LanguageName } from './languages.ts'

/**
 * What a case may need of a library. `fifo-retry`: a refused message holds up those behind it. `verify`: its push
 * consumer tries a message when an operator asks. `lite-simple`: its agent drives a `LiteSimpleConsumer`.
 */
export type Feature =
  | 'push'
  | 'change'
  | 'recall'
  | 'tls'
  | 'send-retry'
  | 'fifo-retry'
  | 'priority'
  | 'lite'
  | 'lite-simple'
  | 'verify'

const JAVA_ONLY = { 'lite-simple': 'only the Java agent has a LiteSimpleConsumer' }

/** Why a library lacks a feature. What is not here it has. */
export const LACKS: Readonly<Record<LanguageName, Readonly<Partial<Record<Feature, string>>>>> = {
  node: { ...JAVA_ONLY, verify: 'the library replies that this is not implemented' },
  java: {},
  go: {
    ...JAVA_ONLY,
    'fifo-retry': 'later messages of a batch are consumed while a failed message waits for its retry',
    verify: 'the library replies that this is not implemented',
  },
  python: { ...JAVA_ONLY, verify: 'the library ignores the command' },
  rust: {
    ...JAVA_ONLY,
    push: 'the crate has only a simple consumer',
    change: 'the simple consumer cannot change the invisible time',
    recall: 'a send returns no recall handle, and there is no recall call',
    tls: 'the option only switches the address to https and does not configure TLS',
    'send-retry': 'a send is attempted once, so sends fail from the loss of its member until it reconnects',
    priority: 'the message builder has no priority',
    lite: 'the message builder has no lite topic',
  },
}

/** The first of these features that the library lacks, as a sentence; empty if it has all. */
export function lackOf(language: LanguageName, library: string, needs: readonly Feature[]): string {
  for (const feature of needs) {
    const why = LACKS[language][feature]
    if (why !== undefined) return `${library} lacks it: ${why}`
  }
  return ''
}
