/** Options whose value is one of a fixed set of words. */
import type { Command } from 'commander'

/** Makes every such option of `command` accept its words in any case. The action gets the declared spelling. */
export function acceptChoicesInAnyCase(command: Command): void {
  for (const option of command.options) {
    const { argChoices: choices, parseArg: parse } = option
    if (choices === undefined || parse === undefined) continue
    option.argParser((text: string, previous: unknown) =>
      parse(choices.find((choice) => choice.toLowerCase() === text.toLowerCase()) ?? text, previous),
    )
  }
}
