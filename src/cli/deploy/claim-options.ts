/** The options with which `deploy` and `restore` get past the comparison of the directory with the hosts. */
import type { Command } from 'commander'
import { parseList } from '../../base/text/human-input.ts'
import { parseHost } from '../../ops/deployment/value-parsers.ts'
import { parsedBy } from '../options/parsed-option.ts'
import { whole } from '../options/whole-option.ts'

export function withClaimOptions(command: Command): Command {
  return command
    .option(
      '--without-host <HOST,...>',
      'leave these hosts alone, because they are off',
      parsedBy((text) => parseList(text).map(parseHost)),
    )
    .option(
      '--replace-revision <N>',
      'apply the file although the directory has not seen this revision of the hosts',
      whole(1, Number.MAX_SAFE_INTEGER),
    )
    .option('--allow-new-mount', 'accept that a data directory is no longer on its former disk')
}
