/** Components that show one value or a few. */
import { Copy } from 'lucide-preact'
import type { ComponentChildren, ComponentProps, JSX } from 'preact'
import { formatRelative, formatTime } from '../core/format.ts'
import { visible } from '../core/text.ts'
import { Button } from './button.tsx'
import { common } from './strings.ts'
import { toast } from './toast.tsx'

/** A table keeps a text of this length, such as an IPv4 address with its port, on one line. */
const UNBROKEN_LENGTH_MAX = 21

export type Tone = 'neutral' | 'good' | 'warn' | 'bad' | 'info'

/** A short status or type. */
export function Badge(props: {
  readonly tone?: Tone | undefined
  readonly hasDot?: boolean
  readonly title?: string | undefined
  readonly children: ComponentChildren
}): JSX.Element {
  return (
    <span
      class={`badge tone-${props.tone ?? 'neutral'}${props.hasDot ? ' badge-dot' : ''}`}
      title={props.title}
    >
      {props.children}
    </span>
  )
}

/** A row of `Stat` tiles. */
export function Stats(props: { readonly children: ComponentChildren }): JSX.Element {
  return <dl class="stats">{props.children}</dl>
}

/** A headline figure inside `Stats`. */
export function Stat(props: {
  readonly label: string
  readonly value: ComponentChildren
  readonly hint?: ComponentChildren
  readonly tone?: Tone | undefined
}): JSX.Element {
  return (
    <div class="stat">
      <dt>{props.label}</dt>
      <dd class={`stat-value${props.tone ? ` text-${props.tone}` : ''}`}>{props.value ?? <Unknown />}</dd>
      {props.hint !== undefined && <dd class="stat-hint">{props.hint}</dd>}
    </div>
  )
}

/** Labeled values. An item that is `false` is left out. */
export function Facts(props: {
  readonly items: readonly (readonly [label: string, value: ComponentChildren] | false)[]
}): JSX.Element {
  return (
    <dl class="facts">
      {props.items.map(
        (item) =>
          item && (
            <div key={item[0]}>
              <dt>{visible(item[0])}</dt>
              <dd>{item[1] ?? <Unknown />}</dd>
            </div>
          ),
      )}
    </dl>
  )
}

/** A user's text, such as a name, key or client id, with invisible characters escaped and its direction isolated. */
export function Text(props: { readonly value: string; readonly mono?: boolean }): JSX.Element {
  const text = visible(props.value)
  return (
    <bdi class={`user-text${props.mono ? ' mono' : ''}${text.length > UNBROKEN_LENGTH_MAX ? ' long' : ''}`}>
      {text}
    </bdi>
  )
}

/** A link whose label is a user's text. */
export function TextLink({
  href,
  ...text
}: ComponentProps<typeof Text> & { readonly href: string }): JSX.Element {
  return (
    <a href={href}>
      <Text {...text} />
    </a>
  )
}

/** A user's text of several lines. */
export function CodeBlock(props: { readonly value: string }): JSX.Element {
  return (
    <pre class="code-block" tabIndex={0}>
      {visible(props.value, true)}
    </pre>
  )
}

/** A point in time. The tooltip shows UTC. */
export function Time(props: {
  readonly ms: number | null | undefined
  readonly relative?: boolean
  readonly hasMilliseconds?: boolean
}): JSX.Element {
  const date = new Date(props.ms ?? Number.NaN)
  if (Number.isNaN(date.getTime())) return <Unknown />
  const [day, time] = formatTime(props.ms, props.hasMilliseconds).split(' ')
  return (
    <time dateTime={date.toISOString()} title={date.toISOString()}>
      {props.relative ? (
        formatRelative(props.ms)
      ) : (
        <>
          <span class="nowrap">{day}</span> <span class="nowrap">{time}</span>
        </>
      )}
    </time>
  )
}

/** Stands for a value that the server could not report. */
export function Unknown(): JSX.Element {
  return <span class="muted">{common.unknown}</span>
}

/** Copies `value` unchanged to the clipboard. */
export function CopyButton(props: { readonly value: string; readonly label?: string }): JSX.Element {
  const copy = async (): Promise<void> => {
    try {
      await writeClipboard(props.value)
      toast(common.copied)
    } catch {
      toast(common.copyFailed, 'bad')
    }
  }
  return <Button variant="ghost" size="small" icon={Copy} label={props.label ?? common.copy} onClick={copy} />
}

/** Browsers omit the Clipboard API from a page that another host serves without TLS. */
async function writeClipboard(text: string): Promise<void> {
  if ('clipboard' in navigator) return navigator.clipboard.writeText(text)
  const supply = (event: ClipboardEvent): void => {
    event.clipboardData?.setData('text/plain', text)
    event.preventDefault()
  }
  document.addEventListener('copy', supply)
  const isCopied = document.execCommand('copy')
  document.removeEventListener('copy', supply)
  if (!isCopied) throw new Error('the browser refused to copy')
}
