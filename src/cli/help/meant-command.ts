/** Finds the command that swapped words, a synonym or a typing error stand for. Pure. */
import { distance } from '../../base/text/suggest.ts'
import { WORD_SYNONYMS } from './synonyms.ts'

/** A command and its subcommands. `children` is absent if they are unknown, as those of the other program are. */
export interface Outline {
  readonly name: string
  readonly children?: readonly Outline[]
}

export interface Meaning {
  readonly path: readonly string[]
  /** The arguments after the words that `path` replaces. */
  readonly rest: readonly string[]
}

/** From this length on, a word may have two typing errors. */
const LONG_WORD_LENGTH = 8
const PREFIX_LENGTH_MIN = 3
const KNOWN_WORDS: ReadonlySet<string> = new Set([...WORD_SYNONYMS].flat(2))

/** The command that the first `length` words are a phrase for. */
export function byPhrase(
  phrases: ReadonlyMap<string, readonly string[]>,
  words: readonly string[],
  length: number,
): Meaning | undefined {
  const typed = words.slice(0, length).join(' ').toLowerCase()
  const found = words.length < length ? undefined : [...phrases].find(([, all]) => all.includes(typed))
  return found && { path: found[0].split(' '), rest: words.slice(length) }
}

/** The command that `words` name with synonyms or plurals, with the verb last or first. */
export function byWords(root: Outline, words: readonly string[], allowsTypos: boolean): Meaning | undefined {
  const [verb = '', ...others] = words
  const straight = descend(root, words, allowsTypos)
  if (straight !== undefined) return straight
  for (let count = 1; count <= Math.min(2, others.length); count++) {
    const swapped = descend(root, others.toSpliced(count, 0, verb), allowsTypos)
    if (swapped === undefined) continue
    if (swapped.path.length === count + 1) return swapped
    // The subcommands of the other program are unknown, so only a common verb counts as one.
    const isOpaque = root.children?.find(({ name }) => name === swapped.path[0])?.children === undefined
    if (isOpaque && KNOWN_WORDS.has(verb)) return swapped
  }
  return undefined
}

function descend(parent: Outline, words: readonly string[], allowsTypos: boolean): Meaning | undefined {
  const { children = [] } = parent
  if (children.length === 0) return { path: [], rest: words }
  const [word = '', ...rest] = words
  const child = childFor(children, word.toLowerCase(), allowsTypos)
  if (child === undefined) return undefined
  if (rest[0] === undefined || rest[0].startsWith('-')) {
    const lists = word.endsWith('s') && child.children?.some(({ name }) => name === 'list') === true
    return { path: lists ? [child.name, 'list'] : [child.name], rest }
  }
  const below = descend(child, rest, allowsTypos)
  return below && { path: [child.name, ...below.path], rest: below.rest }
}

function childFor(children: readonly Outline[], word: string, allowsTypos: boolean): Outline | undefined {
  const forms = [word, word.replace(/s$/, '')]
  const exact =
    children.find(({ name }) => name.toLowerCase() === word) ??
    children.find(({ name }) => forms.includes(name.toLowerCase())) ??
    children.find(({ name }) => WORD_SYNONYMS.get(name)?.some((synonym) => forms.includes(synonym)))
  // A word that has a meaning of its own is no typing error.
  if (exact !== undefined || !allowsTypos || KNOWN_WORDS.has(word) || word.length < PREFIX_LENGTH_MIN)
    return exact
  const errorsMax = word.length >= LONG_WORD_LENGTH ? 2 : 1
  const errorsOf = ({ name }: Outline): number => distance(word, name.toLowerCase())
  const close = children.filter((child) => errorsOf(child) <= errorsMax || child.name.startsWith(word))
  return close.toSorted((one, next) => errorsOf(one) - errorsOf(next))[0]
}
