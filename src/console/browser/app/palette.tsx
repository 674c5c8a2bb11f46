/** The dialog that goes to a page, a topic or a consumer group by a part of its name. */
import { Layers, type LucideIcon, Users } from 'lucide-preact'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { groupsView, topicsView } from '../../server/views/catalog/lists.ts'
import {
  common,
  Dialog,
  ErrorNotice,
  href,
  matches,
  navigate,
  refreshAll,
  Text,
  useQuery,
  view,
} from '../kit/index.ts'
import { sections } from './navigation.tsx'
import { t } from './strings.ts'

const NAMES_PER_KIND_MAX = 6
/** The shortest of these are shown, which puts an exact match first. */
const CANDIDATES_MAX = 100
const SEARCH_DELAY_MS = 150

interface Target {
  readonly name: string
  readonly kind: string
  readonly icon: LucideIcon
  readonly link: string
}

/** A combobox: the focus stays in the field, and the arrow keys select a result. */
export function Palette(props: { readonly onClose: () => void }): JSX.Element {
  const [text, setText] = useState('')
  const [selectedLink, setSelectedLink] = useState('')
  const { targets, error, isLoading } = useTargets(text.trim())
  const at = Math.max(
    0,
    targets.findIndex(({ link }) => link === selectedLink),
  )
  useEffect(() => {
    document.getElementById(`palette-${at}`)?.scrollIntoView({ block: 'nearest' })
  }, [at])
  const go = (target: Target | undefined): void => {
    if (target === undefined) return
    props.onClose()
    navigate(target.link)
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    // While an input method composes text, these keys belong to it.
    if (event.isComposing) return
    if (event.key === 'Enter') go(targets[at])
    else if (event.key === 'ArrowDown') setSelectedLink((targets[at + 1] ?? targets[0])?.link ?? '')
    else if (event.key === 'ArrowUp') setSelectedLink(targets.at(at - 1)?.link ?? '')
    else return
    event.preventDefault()
  }
  return (
    <Dialog title={t.goTo} onClose={props.onClose}>
      <input
        class="input"
        type="text"
        role="combobox"
        aria-label={t.paletteLabel}
        placeholder={t.paletteLabel}
        aria-expanded={targets.length > 0}
        aria-controls="palette"
        aria-activedescendant={targets.length > 0 ? `palette-${at}` : undefined}
        autocomplete="off"
        spellcheck={false}
        maxLength={127}
        value={text}
        onInput={(event) => {
          setText(event.currentTarget.value)
          setSelectedLink('')
        }}
        onKeyDown={onKeyDown}
      />
      <ul id="palette" class="palette" role="listbox" aria-label={t.results}>
        {targets.map((target, index) => (
          <li
            key={target.link}
            id={`palette-${index}`}
            role="option"
            aria-selected={index === at}
            onPointerMove={() => setSelectedLink(target.link)}
            onClick={() => go(target)}
          >
            <target.icon size={16} aria-hidden="true" />
            <Text value={target.name} />
            <small>{target.kind}</small>
          </li>
        ))}
      </ul>
      {targets.length === 0 && (
        <p class="muted" role="status">
          {isLoading ? common.loading : common.noMatches}
        </p>
      )}
      <ErrorNotice error={error} onRetry={refreshAll} />
    </Dialog>
  )
}

function useTargets(search: string) {
  const options = { pollMs: 0, isEnabled: search !== '', keepsPrevious: true }
  const request = { search, limit: CANDIDATES_MAX }
  const topics = useQuery(
    afterPause((signal) => view<typeof topicsView>('topics', request, signal)),
    [search],
    options,
  )
  const groups = useQuery(
    afterPause((signal) => view<typeof groupsView>('groups', request, signal)),
    [search],
    options,
  )
  const named = (
    rows: readonly { readonly name: string }[] | undefined,
    page: string,
    kind: string,
    icon: LucideIcon,
  ): Target[] =>
    (rows ?? [])
      .filter(({ name }) => search !== '' && matches(search, name))
      .sort((a, b) => a.name.length - b.name.length)
      .slice(0, NAMES_PER_KIND_MAX)
      .map(({ name }) => ({ name, kind, icon, link: href([page, name]) }))
  const pages = sections()
    .flatMap(({ links }) => links)
    .filter(({ id, title }) => matches(search, title, id))
    .map(({ id, title, icon }) => ({ name: title, kind: t.page, icon, link: href([id]) }))
  return {
    targets: [
      ...pages,
      ...named(topics.data?.rows, 'topics', t.topic, Layers),
      ...named(groups.data?.rows, 'groups', t.group, Users),
    ],
    error: topics.error ?? groups.error,
    isLoading: topics.isLoading || groups.isLoading,
  }
}

/** The next key press aborts the request before it is sent. */
function afterPause<Data>(load: (signal: AbortSignal) => Promise<Data>): typeof load {
  return async (signal) => {
    await new Promise((resolve) => setTimeout(resolve, SEARCH_DELAY_MS))
    signal.throwIfAborted()
    return load(signal)
  }
}
