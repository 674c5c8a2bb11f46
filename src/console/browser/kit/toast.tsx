/** Short notices about the result of an action. */
import { signal } from '@preact/signals'
import { CircleAlert, CircleCheck, X } from 'lucide-preact'
import type { JSX } from 'preact'
import { useEffect } from 'preact/hooks'
import { visible } from '../core/text.ts'
import { Button } from './button.tsx'
import { common } from './strings.ts'

interface Toast {
  readonly id: number
  readonly text: string
  readonly tone: 'good' | 'warn' | 'bad'
}

const TOASTS_MAX = 4
const SUCCESS_SHOWN_MS = 6_000

const toasts = signal<readonly Toast[]>([])
let nextId = 0

/** Shows a notice. A success disappears by itself; a warning or failure stays until it is closed. */
export function toast(text: string, tone: Toast['tone'] = 'good'): void {
  const id = nextId++
  toasts.value = [...toasts.value.filter((other) => other.text !== text), { id, text, tone }].slice(
    -TOASTS_MAX,
  )
  if (tone === 'good') setTimeout(() => dismiss(id), SUCCESS_SHOWN_MS)
}

/** The live region of the notices. The application renders it once. */
export function Toasts(): JSX.Element {
  // The next user of this tab must not see them.
  useEffect(() => dismissAll, [])
  return (
    <div class="toasts" role="status">
      {toasts.value.map(({ id, text, tone }) => (
        <div key={id} class={`toast tone-${tone}`}>
          {tone === 'good' ? <CircleCheck size={17} /> : <CircleAlert size={17} />}
          <span>{visible(text)}</span>
          <Button variant="ghost" size="small" icon={X} label={common.close} onClick={() => dismiss(id)} />
        </div>
      ))}
    </div>
  )
}

function dismiss(id: number): void {
  toasts.value = toasts.value.filter((other) => other.id !== id)
}

function dismissAll(): void {
  toasts.value = []
}
