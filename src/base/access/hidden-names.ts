/**
 * Removes from a sentence the names that its reader may not list. Rule for every status text and error: a name that the
 * request did not give is first written as `topic "NAME"` or `consumer group "NAME"`.
 */

/** Whether the reader may learn a name. */
export interface Visibility {
  seesTopic(name: string): boolean
  seesGroup(name: string): boolean
}

const QUOTED = /(?<!broker )\b(topic|group) "([^"]+)"/g
/** A whole name, also where the sentence repeats it without quotes, as in a command. */
const WORD = /[\w%|+-]+/g
const HIDDEN = '(hidden)'

export function hideNames(sentence: string, reader: Visibility): string {
  const hidden = new Set<string>()
  const quoted = sentence.replace(QUOTED, (whole, kind: string, name: string) => {
    if (kind === 'topic' ? reader.seesTopic(name) : reader.seesGroup(name)) return whole
    hidden.add(name)
    return `${kind} ${HIDDEN}`
  })
  return hidden.size === 0 ? sentence : quoted.replace(WORD, (word) => (hidden.has(word) ? HIDDEN : word))
}
