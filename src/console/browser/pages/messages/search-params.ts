/** The search of the Messages page as it appears in the URL. */
import { BrokerError } from '../../../../base/errors.ts'
import { param } from '../../kit/index.ts'
import { t } from './strings.ts'

/** The URL parameters of each way to find messages, apart from `topic`. */
export const FIELDS = {
  tail: [],
  id: ['id'],
  key: ['key', 'from', 'to'],
  text: ['text', 'from', 'to'],
  time: ['from', 'to', 'tags'],
  offset: ['brokerGroup', 'queue', 'offset'],
} as const

export type Mode = keyof typeof FIELDS
export type Field = 'topic' | (typeof FIELDS)[Mode][number]

/** The default is the tail, which shows the latest messages. */
export function currentMode(): Mode {
  return (['id', 'key', 'text', 'time', 'offset'] as const).find((mode) => mode === param('by')) ?? 'tail'
}

/** A URL parameter as a number; `undefined` if it is absent. Throws BAD_REQUEST for other text. */
export function integerParam(name: string): number | undefined {
  const text = param(name)
  if (text === '') return undefined
  if (!/^\d{1,15}$/.test(text)) throw new BrokerError('BAD_REQUEST', t.notInteger(name))
  return Number(text)
}
