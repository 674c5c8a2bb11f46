/** `--backoff`: how long a message stays away after a delivery that failed, as a person writes it. */
import type { BackoffSettings } from '../../base/attributes/group.ts'
import { durationMs } from './duration-option.ts'

/** Empty values select RocketMQ's default retry delays. */
export const DEFAULT_DELAYS: BackoffSettings = {
  backoffDelaysMs: [],
  backoffInitialMs: 0,
  backoffMaxMs: 0,
  backoffMultiplier: 0,
}

const HELP = 'give delays such as 1s,5s,30s, or a first and a longest one such as "1s..10m x2".'

/** Reads `1s,5s,1m` or `1s..10m x2`. Throws commander's `InvalidArgumentError`. */
export function parseBackoff(text: string): BackoffSettings {
  const exponential = /^(\S+?)\.\.(\S+) ?x(\d+(?:\.\d+)?)$/.exec(text.trim())
  if (exponential === null) {
    return { ...DEFAULT_DELAYS, backoffDelaysMs: text.split(',').map((delay) => durationMs(delay, HELP)) }
  }
  const [, first = '', longest = '', factor] = exponential
  return {
    backoffDelaysMs: [],
    backoffInitialMs: durationMs(first, HELP),
    backoffMaxMs: durationMs(longest, HELP),
    backoffMultiplier: Number(factor),
  }
}
