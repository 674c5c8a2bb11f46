/** RocketMQ's notation for resources, actions, decisions and user types. Keywords are case-insensitive; names are not. */
import {
  type Action,
  ACTIONS,
  ALL_ACTIONS,
  type Decision,
  RESOURCE_TYPES,
  type ResourceSelector,
  type UserType,
} from './access.ts'
import { selectorFault } from './access-limits.ts'
import { BrokerError } from '../errors.ts'

const NAMED_TYPES = RESOURCE_TYPES.filter((type) => type !== 'Any')
const QUOTED_LENGTH_MAX = 80

/** `*`, `Topic:*`, `Topic:orders*` or `Topic:orders`. */
export function selectorText({ type, pattern, name }: ResourceSelector): string {
  if (type === 'Any') return '*'
  return `${type}:${name}${pattern === 'Literal' ? '' : '*'}`
}

/** The inverse of `selectorText`. `Cluster` is short for `Cluster:*`. Throws BAD_REQUEST. */
export function parseSelector(text: string): ResourceSelector {
  if (text === '*') return { type: 'Any', pattern: 'Any', name: '' }
  if (text.toLowerCase() === 'cluster') return { type: 'Cluster', pattern: 'Any', name: '' }
  const colon = text.indexOf(':')
  if (colon < 0) {
    throw invalid('resource', text, 'expected TYPE:NAME, TYPE:PREFIX*, TYPE:* or *, such as Topic:orders')
  }
  const type = keyword('resource type', text.slice(0, colon), NAMED_TYPES)
  const rest = text.slice(colon + 1)
  if (rest === '*') return { type, pattern: 'Any', name: '' }
  const selector: ResourceSelector = rest.endsWith('*')
    ? { type, pattern: 'Prefixed', name: rest.slice(0, -1) }
    : { type, pattern: 'Literal', name: rest }
  const fault = selectorFault(selector)
  if (fault !== undefined) throw invalid('resource', text, fault)
  return selector
}

/** The actions, with `All` in place of those that it stands for. */
export function actionWords(actions: readonly Action[]): readonly string[] {
  return includesAll(actions)
    ? ['All', ...actions.filter((action) => !ALL_ACTIONS.includes(action))]
    : actions
}

/** Whether these include every action that `All` stands for. */
export function includesAll(actions: readonly Action[]): boolean {
  return ALL_ACTIONS.every((action) => actions.includes(action))
}

/** The actions that the words name, in canonical order. Throws BAD_REQUEST. */
export function parseActions(words: readonly string[]): readonly Action[] {
  const named = new Set(words.map((word) => keyword('action', word, [...ACTIONS, 'All'])))
  return ACTIONS.filter((action) => named.has(action) || (named.has('All') && ALL_ACTIONS.includes(action)))
}

/** Throws BAD_REQUEST. */
export function parseDecision(word: string): Decision {
  return keyword('decision', word, ['Allow', 'Deny'])
}

/** Throws BAD_REQUEST. */
export function parseUserType(word: string): UserType {
  return keyword('user type', word, ['Super', 'Normal'])
}

/** The error for an invalid part of a policy. It quotes a bounded part of the input. */
export function invalid(what: string, text: string, reason: string): BrokerError {
  const shown = text.length > QUOTED_LENGTH_MAX ? `${text.slice(0, QUOTED_LENGTH_MAX)}...` : text
  return new BrokerError('BAD_REQUEST', `invalid ${what} ${JSON.stringify(shown)}: ${reason}`)
}

function keyword<const Word extends string>(what: string, text: string, words: readonly Word[]): Word {
  const word = words.find((candidate) => candidate.toLowerCase() === text.toLowerCase())
  if (word === undefined) throw invalid(what, text, `expected one of ${words.join(', ')}`)
  return word
}
