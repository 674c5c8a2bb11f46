/** The options by which `group skip` and `group release` name one message. */
import type { Command } from 'commander'
import { scopeOf } from '../clients/cluster-scope.ts'
import type { CommonOptions } from '../options/cli-options.ts'
import { whole } from '../options/whole-option.ts'

export interface PlaceOptions extends CommonOptions {
  readonly topic: string
  readonly queue: number
  readonly offset: number
}

export function withPlaceOptions(command: Command): Command {
  return command
    .requiredOption('--topic <TOPIC>', 'topic of the message')
    .requiredOption('--queue <N>', 'queue of the message', whole(0, 2 ** 32 - 1))
    .requiredOption('--offset <N>', 'queue offset of the message', whole(0, Number.MAX_SAFE_INTEGER))
}

export function placeText(options: PlaceOptions): string {
  const { topic, queue, offset } = options
  const scope = scopeOf(options).brokerGroups.join(',')
  return `message ${topic}[${scope === '' ? '' : `${scope}/`}${queue}]@${offset}`
}
