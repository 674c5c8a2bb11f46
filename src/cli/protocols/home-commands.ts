/** What the `mqtt` and `amqp` commands share: the call timeout, the paging options and the output. */
import type { Command } from 'commander'
import { HOME_LIST_DEFAULT, HOME_LIST_MAX } from '../../base/limits.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { whole } from '../options/whole-option.ts'
import { note, say } from '../output/terminal.ts'

export const HOME_CALL_MS = 12_000

export interface PageOptions extends CommonOptions {
  readonly limit: number
  readonly cursor?: string
}

export function withPageOptions(command: Command): Command {
  return withCommonOptions(command)
    .option('--limit <N>', 'maximum number of rows', whole(1, HOME_LIST_MAX), HOME_LIST_DEFAULT)
    .option('--cursor <CURSOR>', 'continue where a list ended')
}

export function pageOf({ limit, cursor = '' }: PageOptions): {
  readonly limit: number
  readonly cursor: string
} {
  return { limit, cursor }
}

export function print<Result>(
  { json }: CommonOptions,
  result: Result,
  textOf: (result: Result) => string,
): void {
  say(json === true ? JSON.stringify(result) : textOf(result))
}

export function printPage<List extends { readonly total: number; readonly next: string }>(
  options: CommonOptions,
  list: List,
  textOf: (list: List) => string,
): void {
  print(options, list, textOf)
  if (options.json !== true && list.next !== '')
    note(`${list.total} in all. To list more, add --cursor ${list.next}`)
}
