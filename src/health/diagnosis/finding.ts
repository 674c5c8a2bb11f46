/** One cause of a backlog, as the CLI and the console show it. Pure. */
import { shellWord } from '../../base/text/shell-word.ts'

/** In the order in which findings are shown. */
const CAUSES = [
  'refused',
  'paused',
  'unreadable',
  'no-consumer',
  'throttled',
  'lock',
  'failing',
  'held',
  'filter',
  'unordered',
  'uneven',
  'slow',
  'none',
] as const
const FINDINGS_PER_CAUSE_MAX = 3

export type Cause = (typeof CAUSES)[number]

/** A sentence in each language of the console. */
export type Sentence = Readonly<Record<'en' | 'zh', string>>

export interface Finding {
  readonly cause: Cause
  readonly text: Sentence
  /** The arguments of `dledger-cli`, quoted for a shell. The least destructive command comes first. */
  readonly commands: readonly string[]
  readonly message?: BlockingMessage
}

export interface BlockingMessage {
  readonly topic: string
  readonly brokerGroup: string | undefined
  readonly queueId: number
  readonly offset: number
  /** 0 if the broker has counted none. */
  readonly attempts: number
  /** A client id; empty if the holder is unknown. */
  readonly holder: string
  /** The id and the keys are absent if the message could not be read. */
  readonly messageId?: string
  readonly keys?: readonly string[]
}

export type Words = readonly (string | number)[]

export function finding(cause: Cause, text: Sentence, ...commands: readonly Words[]): Finding {
  return { cause, text, commands: commands.map((words) => words.map(String).map(shellWord).join(' ')) }
}

/** Sorts the findings by cause, removes repeats, and replaces the excess of each cause with a count. */
export function condensed(findings: readonly Finding[]): Finding[] {
  const distinct = [...new Map(findings.map((one) => [one.text.en, one])).values()]
  return CAUSES.flatMap((cause) => {
    const shown = distinct.filter((one) => one.cause === cause)
    const more = shown.splice(FINDINGS_PER_CAUSE_MAX).length
    if (more === 0) return shown
    return [
      ...shown,
      finding(cause, { en: `Not shown: ${more} more of this kind.`, zh: `另有 ${more} 项同类问题未显示。` }),
    ]
  })
}

export const NO_BACKLOG: Finding = finding('none', { en: 'No message is waiting.', zh: '没有待消费的消息。' })
