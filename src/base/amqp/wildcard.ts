/** Matches topics against a wildcard address. Rule: `apply` depends on the result, so a change needs a new format level. */
import { DESTINATION_KINDS } from '../attributes/topic.ts'
import { topicOfAddress } from './names.ts'

const DOT = topicOfAddress('.')
const ONE_WORD = topicOfAddress('*')
const ANY_WORDS = ['#', '>'].map(topicOfAddress)

export class Wildcard {
  readonly #words: readonly string[]

  constructor(address: string) {
    this.#words = topicOfAddress(address).split(DOT)
  }

  /** Whether a topic's stored name matches. Only the last `#` is retried, which keeps the work quadratic at worst. */
  matches(topic: string): boolean {
    const words = topic.split(DOT)
    let [own, at, retryOwn, retryAt] = [0, 0, -1, 0]
    while (at < words.length) {
      const word = this.#words[own++]
      if (ANY_WORDS.includes(word ?? '')) [retryOwn, retryAt] = [own, at]
      else if (word === ONE_WORD || word === words[at]) at++
      else if (retryOwn < 0) return false
      else [own, at] = [retryOwn, ++retryAt]
    }
    return this.#words.slice(own).every((word) => ANY_WORDS.includes(word))
  }
}

/** Wildcards skip queues, dead letters and retries. A topic without a kind counts only with a dot, which RocketMQ names lack. */
export function isOpenToWildcards({
  name,
  destination,
}: {
  readonly name: string
  readonly destination: number
}): boolean {
  if (name.startsWith('%') || destination === DESTINATION_KINDS.queue) return false
  return destination !== DESTINATION_KINDS.none || name.includes(DOT)
}
