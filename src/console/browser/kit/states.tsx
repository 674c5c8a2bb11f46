/** What a page shows in place of data, or next to it: loading, empty, failed and stale. */
import { CircleAlert, CircleCheck, Inbox, Info, type LucideIcon, TriangleAlert } from 'lucide-preact'
import type { ComponentChildren, JSX } from 'preact'
import type { ApiError } from '../core/api-error.ts'
import { formatTime } from '../core/format.ts'
import type { Query } from '../core/query.ts'
import { visible } from '../core/text.ts'
import { Button } from './button.tsx'
import { Prose } from './prose.tsx'
import { common } from './strings.ts'
import type { Tone } from './values.tsx'

const ICONS = { neutral: Info, info: Info, good: CircleCheck, warn: TriangleAlert, bad: CircleAlert }

/** Renders a query: a placeholder, its error, or its data with a note if the last poll failed. */
export function Loaded<Data>(props: {
  readonly query: Query<Data>
  readonly children: (data: Data) => ComponentChildren
}): JSX.Element | null {
  const { data, error, isLoading, updatedAtMs, refresh } = props.query
  if (data === undefined) {
    if (error !== undefined) return <ErrorNotice error={error} onRetry={refresh} />
    return isLoading ? <Loading /> : null
  }
  return (
    <>
      {error && (
        <Notice tone="warn" title={common.stale(formatTime(updatedAtMs))}>
          {visible(readFailure(error))}
        </Notice>
      )}
      {props.children(data)}
    </>
  )
}

/** A placeholder for content that is on its way. */
export function Loading(): JSX.Element {
  return (
    <div class="loading" role="status" aria-label={common.loading}>
      <span />
      <span />
      <span />
      <span />
    </div>
  )
}

/** Says that there is nothing to show, and what to do about it. */
export function Empty(props: {
  readonly title: string
  readonly icon?: LucideIcon
  readonly action?: ComponentChildren
  readonly children?: ComponentChildren
}): JSX.Element {
  const Icon = props.icon ?? Inbox
  return (
    <div class="empty">
      <span class="empty-icon">
        <Icon size={20} aria-hidden="true" />
      </span>
      <p class="empty-title">{props.title}</p>
      {props.children !== undefined && <div class="muted">{props.children}</div>}
      {props.action}
    </div>
  )
}

/** A message in the flow of the page. */
export function Notice(props: {
  readonly tone?: Tone
  readonly title?: string
  readonly action?: ComponentChildren
  readonly children?: ComponentChildren
}): JSX.Element {
  const tone = props.tone ?? 'info'
  const Icon = ICONS[tone]
  return (
    <div class={`notice tone-${tone}`} role={tone === 'bad' ? 'alert' : undefined}>
      <Icon size={17} aria-hidden="true" />
      <div class="notice-text">
        {props.title !== undefined && <strong>{props.title}</strong>}
        {props.children !== undefined && <div>{props.children}</div>}
      </div>
      {props.action}
    </div>
  )
}

/** A failure with the server's message, which names a missing permission. An unknown outcome is not called a failure. */
export function ErrorNotice(props: {
  readonly error: ApiError | undefined
  readonly onRetry?: () => void
}): JSX.Element | null {
  const { error, onRetry } = props
  if (error === undefined) return null
  // Only reads offer a retry, and a read has no outcome to be unsure about.
  const isUnknown = error.outcome === 'unknown' && onRetry === undefined
  const retry = onRetry && !error.isFinal && (
    <Button size="small" onClick={onRetry}>
      {common.retry}
    </Button>
  )
  return (
    <Notice
      tone={isUnknown ? 'warn' : 'bad'}
      title={isUnknown ? common.outcomeUnknown : titleOf(error)}
      action={retry}
    >
      <p>
        <Prose value={onRetry ? readFailure(error) : error.message} hasLines />
      </p>
      {isUnknown && <p role="alert">{common.outcomeUnknownHint}</p>}
      {error.lacksPermission && <p>{common.forbiddenHint}</p>}
    </Notice>
  )
}

/** Members route reads like changes, so their message for NO_LEADER speaks of a change that the user never made. */
function readFailure({ code, message }: ApiError): string {
  return code === 'NO_LEADER' ? common.readNeedsLeader : message
}

function titleOf({ code }: ApiError): string {
  if (code === 'FORBIDDEN') return common.forbidden
  if (code === 'UNREACHABLE') return common.unreachable
  if (code === 'NOT_IMPLEMENTED') return common.unsupported
  if (code === 'BAD_REQUEST') return common.invalid
  return code.endsWith('_NOT_FOUND') ? common.notFound : common.failed
}
