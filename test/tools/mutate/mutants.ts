/** Finds the mechanical mutants of a source file: small changes that are meant to change its behavior. */
import { createHash } from 'node:crypto'
import { basename } from 'node:path'
import { type ESTree, parseSync } from 'rolldown/utils'
import { unreachable } from '../../../src/base/assert.ts'

export interface Span {
  readonly start: number
  readonly end: number
}

export type Operator = '<' | '<=' | '>' | '>=' | '+' | '-' | '*' | '/'

export type Change =
  /** A condition, an operand of `&&` or `||`, or a boolean literal becomes a constant. */
  | { readonly type: 'constant'; readonly value: boolean }
  /** `at` is the position of the operator. */
  | { readonly type: 'operator'; readonly from: Operator; readonly to: Operator; readonly at: number }
  /** `Math.min` and `Math.max` are exchanged. The span is the callee. */
  | { readonly type: 'extreme'; readonly to: 'min' | 'max' }
  | { readonly type: 'removal' }

export interface Mutant extends Span {
  /** The id depends on the file's name and the text of the line, so it outlasts moves and edits of other lines. */
  readonly id: string
  readonly file: string
  readonly line: number
  readonly change: Change
}

type Node = ESTree.Node
type Site = Span & { readonly change: Change }

const OPERATORS: Readonly<Record<string, Operator>> = {
  '<': '<=',
  '<=': '<',
  '>': '>=',
  '>=': '>',
  '+': '-',
  '-': '+',
  '*': '/',
  '/': '*',
}
const COMPARISONS = ['===', '!==', '<', '<=', '>', '>=', 'instanceof', 'in']
const ASSERTION_OR_LOG =
  /^(?:assert|broken|unreachable|super)$|\blog(?:ger)?\??\.(?:trace|debug|info|warn|error)$/i
const RUNS_AFTER_LOADING = /Function|^PropertyDefinition$/

/** Code outside functions has no mutants, because a test process loads each module only once. */
export function mutantsOf(file: string, text: string): Mutant[] {
  const { program, errors } = parseSync(file, text, { preserveParens: false })
  if (errors.length > 0) throw new Error(`${file} does not parse: ${errors[0]?.message}`)
  const sites: Site[] = []
  const visit = (node: Node, parent: Node, isInFunction: boolean): void => {
    if (isExempt(node, text)) return
    if (isInFunction) sites.push(...constantsOf(node, parent), ...editsOf(node, text))
    for (const child of childrenOf(node))
      visit(child, node, isInFunction || RUNS_AFTER_LOADING.test(node.type))
  }
  visit(program, program, false)

  const counts = new Map<string, number>()
  return sites.map((site) => {
    const lineStart = text.lastIndexOf('\n', site.start) + 1
    const lineText = text.slice(lineStart, text.indexOf('\n', site.start)).trim()
    const key = [basename(file), lineText, describe(text, site)].join('\n')
    counts.set(key, (counts.get(key) ?? 0) + 1)
    const id = digest(`${key}\n${counts.get(key)}`).slice(0, 8)
    return { ...site, id, file, line: text.slice(0, lineStart).split('\n').length }
  })
}

/** The text of the file with this one mutant. */
export function mutatedText(text: string, site: Site): string {
  return `${text.slice(0, site.start)}${replacementOf(text, site)}${text.slice(site.end)}`
}

/** The change in one line. */
export function describe(text: string, site: Site): string {
  const shown = (code: string): string =>
    `\`${code.replace(/\s+/g, ' ').replace(/^(.{110}).{4,}/, '$1...')}\``
  const original = shown(text.slice(site.start, site.end))
  const { change } = site
  if (change.type === 'removal') return `remove ${original}`
  if (change.type === 'operator') return `${original}: ${shown(change.from)} becomes ${shown(change.to)}`
  return `${original} becomes ${shown(replacementOf(text, site))}`
}

export function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}

function replacementOf(text: string, { start, end, change }: Site): string {
  switch (change.type) {
    case 'constant':
      return String(change.value)
    case 'operator':
      return `${text.slice(start, change.at)}${change.to}${text.slice(change.at + change.from.length, end)}`
    case 'extreme':
      return `Math.${change.to}`
    case 'removal':
      return '{}'
    default:
      return unreachable(change)
  }
}

function constantsOf(node: Node, parent: Node): Site[] {
  const constants = (...values: boolean[]): Site[] =>
    values.map((value) => ({ start: node.start, end: node.end, change: { type: 'constant', value } }))
  if (node.type === 'Literal') return typeof node.value === 'boolean' ? constants(!node.value) : []
  // An operand becomes the neutral element, which drops it from the condition.
  if (parent.type === 'LogicalExpression' && parent.operator !== '??') {
    const isChain = node.type === 'LogicalExpression' && node.operator === parent.operator
    return isChain ? [] : constants(parent.operator === '&&')
  }
  if ('test' in parent && parent.test === node && parent.type !== 'SwitchCase') {
    const isLoop = parent.type !== 'IfStatement' && parent.type !== 'ConditionalExpression'
    return isLoop ? constants(false) : constants(true, false)
  }
  const isNegation = node.type === 'UnaryExpression' && node.operator === '!'
  const isComparison = node.type === 'BinaryExpression' && COMPARISONS.includes(node.operator)
  return isNegation || isComparison ? constants(true, false) : []
}

function editsOf(node: Node, text: string): Site[] {
  const { start, end } = node
  if (node.type === 'ExpressionStatement') return [{ start, end, change: { type: 'removal' } }]
  if (node.type === 'MemberExpression') {
    const name = text.slice(start, end)
    if (name !== 'Math.min' && name !== 'Math.max') return []
    return [{ start, end, change: { type: 'extreme', to: name === 'Math.min' ? 'max' : 'min' } }]
  }
  if (node.type !== 'BinaryExpression') return []
  const to = OPERATORS[node.operator]
  if (to === undefined) return []
  const between = text.slice(node.left.end, node.right.start)
  if (/\/[/*]/.test(between) || [node.left, node.right].some(isMessage)) return []
  const at = node.left.end + between.indexOf(node.operator)
  return [{ start, end, change: { type: 'operator', from: node.operator as Operator, to, at } }]
}

/** Types, assertions, log lines and the wording of messages are not behavior. */
function isExempt(node: Node, text: string): boolean {
  if (node.type === 'TemplateLiteral' || node.type === 'TSLiteralType') return true
  if (node.type === 'ConditionalExpression') {
    const branches = [node.consequent, node.alternate]
    return branches.some(isMessage) && branches.every(isText)
  }
  if (node.type === 'CallExpression')
    return ASSERTION_OR_LOG.test(text.slice(node.callee.start, node.callee.end))
  if (node.type === 'ExpressionStatement' || node.type === 'ChainExpression')
    return isExempt(node.expression, text)
  if (node.type === 'BlockStatement')
    return node.body.length > 0 && node.body.every((statement) => isExempt(statement, text))
  return node.type === 'IfStatement' && node.alternate === null && isExempt(node.consequent, text)
}

function isText(node: Node): boolean {
  return node.type === 'TemplateLiteral' || (node.type === 'Literal' && typeof node.value === 'string')
}

/** A text of several words. A single word is usually a code. */
function isMessage(node: Node): boolean {
  if (node.type === 'TemplateLiteral') return node.quasis.some(({ value }) => value.raw.includes(' '))
  return node.type === 'Literal' && typeof node.value === 'string' && node.value.includes(' ')
}

function childrenOf(node: Node): Node[] {
  return Object.values(node)
    .flat()
    .filter((value): value is Node => typeof (value as Partial<Node> | null)?.type === 'string')
}
