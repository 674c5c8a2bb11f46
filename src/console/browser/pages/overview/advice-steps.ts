/** Lays out a member's advice as steps. Members of every version send advice as the paragraph that `status` prints. */

const SENTENCE_END = /(?<=\.) (?=[A-Z])/
/** A command that follows a colon and ends its sentence, except for a page of the manual. */
const FINAL_COMMAND = /: (dledger-cli(?: [^\s"()]*[^\s"(),.])+)( \(docs\/\S+\))?\.?$/
/** A command in quotes or parentheses. With one word, it only names a family of commands. */
const INLINE_COMMAND = /(?<=["(])dledger-cli(?: [^\s"()]+){2,}(?=[")])/g

export interface AdviceStep {
  readonly text: string
  readonly commands: readonly string[]
}

/** Each sentence is a step. Text that is not recognized as a command stays in its sentence. */
export function adviceSteps(advice: string): AdviceStep[] {
  return advice.split(SENTENCE_END).map((sentence) => {
    const inline = sentence.match(INLINE_COMMAND) ?? []
    const final = FINAL_COMMAND.exec(sentence)?.[1]
    return {
      text: sentence.replace(FINAL_COMMAND, '$2:'),
      commands: final === undefined ? inline : [...inline, final],
    }
  })
}
