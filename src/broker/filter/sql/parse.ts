/** Parses an SQL filter into a syntax tree. */
import { SQL_CHARACTERS_MAX } from '../../../base/limits.ts'
import { parse, SyntaxError as ParserError } from './generated/sql-parser.ts'
import { SqlFault, SqlTree, type TruthNode } from './tree.ts'

/** A word, a number, or any single character. */
const WORD = /[A-Za-z0-9_$]+|[^]/uy

/** Throws `SqlFault` if the text is not a valid filter or exceeds the limits. */
export function parseSql(text: string, tree: SqlTree = new SqlTree()): TruthNode {
  if (text.length > SQL_CHARACTERS_MAX) {
    throw new SqlFault(`a filter has at most ${SQL_CHARACTERS_MAX} characters`, SQL_CHARACTERS_MAX)
  }
  try {
    return parse(text, { tree }) as TruthNode
  } catch (error) {
    if (error instanceof ParserError) throw faultAt(text, placeOf(error))
    throw error
  }
}

function faultAt(text: string, at: number): SqlFault {
  WORD.lastIndex = at
  const word = WORD.exec(text)?.[0]
  if (word === undefined) return new SqlFault('the filter ends too early', at)
  const isInName = /^\w-[a-z]$/i.test(text.slice(at - 1, at + 2))
  const hint = isInName ? '; write a name with a hyphen in double quotes, as in "ce-type"' : ''
  return new SqlFault(`"${word.slice(0, 40)}" is not expected here${hint}`, at)
}

/** The offset of a parse error. The generated parser has no types, hence the cast. */
function placeOf(error: ParserError): number {
  return (error as unknown as { readonly location: { readonly start: { readonly offset: number } } }).location
    .start.offset
}
