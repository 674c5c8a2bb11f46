/** Lays out a member's advice as steps. Members of every version send advice as the paragraph that `status` prints. */

const SENTENCE_END = /(?<=\.) (?=[A-Z])/
/** Matches only in a plain word, so that the name of a broker group or a setting keeps its case. */
const FIRST_LETTER = /^[a-z](?=[a-z]* )/
/** A command that follows a colon and ends its sentence, except for a page of the manual. */
const FINAL_COMMAND = /: (dledger-cli(?: [^\s"()]*[^\s"(),.])+)(?: \((docs\/\S+)\))?\.?$/
/** A command in quotes or parentheses. With one word, it only names a family of commands. */
const INLINE_COMMAND = /(?<=["(])dledger-cli(?: [^\s"()]+){2,}(?=[")])/g

export interface AdviceStep {
  readonly text: string
  readonly commands: readonly string[]
  /** The page of the manual that explains the commands. */
  readonly page: string | undefined
}

/** Each sentence is a step. Text that is not recognized as a command stays in its sentence. */
export function adviceSteps(advice: string): AdviceStep[] {
  return advice.split(SENTENCE_END).map((sentence) => {
    const inline = sentence.match(INLINE_COMMAND) ?? []
    const [, final, page] = FINAL_COMMAND.exec(sentence) ?? []
    return {
      text: sentence.replace(FINAL_COMMAND, ':').replace(FIRST_LETTER, (letter) => letter.toUpperCase()),
      page,
      commands: final === undefined ? inline : [...inline, final],
    }
  })
}
