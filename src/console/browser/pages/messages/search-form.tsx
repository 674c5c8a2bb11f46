/** The form of the Messages page. Submitting it changes the URL, which starts the search. */
import { Play, Search } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import {
  Button,
  common,
  formatTime,
  href,
  matches,
  navigate,
  param,
  refreshAll,
  TextField,
} from '../../kit/index.ts'
import { FIELDS, type Field, type Mode } from './search-params.ts'
import { t } from './strings.ts'

const SUGGESTIONS_MAX = 50

export interface SearchFormProps {
  readonly mode: Mode
  readonly topics: readonly string[]
  /** Empty outside a cluster. */
  readonly brokerGroups: readonly string[]
}

/** Reads its initial values from the URL, so give it a key that changes with them. */
export function SearchForm({ mode, topics, brokerGroups }: SearchFormProps): JSX.Element {
  const fields: readonly Field[] = ['topic', ...FIELDS[mode]]
  const [values, setValues] = useState(() =>
    Object.fromEntries(fields.map((field) => [field, inputOf(field)])),
  )
  const valueOf = (field: Field): string => (values[field] ?? '').trim()
  const isReversed =
    valueOf('from') !== '' && valueOf('to') !== '' && new Date(valueOf('from')) > new Date(valueOf('to'))
  const submit = (event: Event): void => {
    event.preventDefault()
    if (isReversed) return
    const params = Object.fromEntries(fields.map((field) => [field, paramOf(field, valueOf(field))]))
    const link = href(['messages'], { topic: valueOf('topic'), by: mode, ...params })
    if (link === location.hash) refreshAll()
    else navigate(link)
  }
  const attributes = {
    topic: {
      label: t.topic,
      required: mode !== 'id',
      placeholder: mode === 'id' ? t.allTopics : undefined,
      suggestions: topics.filter((name) => matches(valueOf('topic'), name)).slice(0, SUGGESTIONS_MAX),
    },
    id: { label: t.messageId, required: true, mono: true },
    key: { label: t.key, required: true, mono: true },
    text: { label: t.searchText, required: true, mono: true },
    from: { label: t.from, type: 'datetime-local', step: 1 },
    to: { label: t.to, type: 'datetime-local', step: 1, error: isReversed ? t.reversed : undefined },
    tags: { label: t.tags, placeholder: 'created || paid' },
    brokerGroup: { label: t.brokerGroup, placeholder: t.all, suggestions: brokerGroups },
    queue: { label: t.queue, type: 'number', min: 0, placeholder: t.all },
    offset: { label: t.offset, type: 'number', min: 0, placeholder: '0' },
  } as const
  return (
    <form class="message-search" role="search" onSubmit={submit}>
      {fields
        .filter((field) => field !== 'brokerGroup' || brokerGroups.length > 0 || param(field) !== '')
        .map((field) => (
          <TextField
            key={field}
            {...attributes[field]}
            value={values[field] ?? ''}
            onChange={(value) => setValues((last) => ({ ...last, [field]: value }))}
          />
        ))}
      <Button type="submit" variant="primary" icon={mode === 'tail' ? Play : Search}>
        {mode === 'tail' ? t.follow : common.search}
      </Button>
    </form>
  )
}

/** The URL has times in milliseconds since 1970, so that a link means the same in every time zone. */
function inputOf(field: Field): string {
  const text = param(field)
  if (field !== 'from' && field !== 'to') return text
  return /^\d{1,14}$/.test(text) ? formatTime(Number(text)).replace(' ', 'T') : ''
}

/** The range includes the whole of its last second. */
function paramOf(field: Field, input: string): string | number {
  if (input === '' || (field !== 'from' && field !== 'to')) return input
  return Math.max(0, new Date(input).getTime()) + (field === 'to' ? 999 : 0)
}
