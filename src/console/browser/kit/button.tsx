/** Buttons, and links that look like them. */
import type { LucideIcon } from 'lucide-preact'
import type { ComponentChildren, JSX } from 'preact'

export interface ButtonProps {
  readonly variant?: 'default' | 'primary' | 'danger' | 'ghost' | undefined
  readonly size?: 'normal' | 'small'
  readonly icon?: LucideIcon | undefined
  /** The accessible name and tooltip. Required if there are no children. */
  readonly label?: string | undefined
  readonly type?: 'button' | 'submit'
  /** Renders a link. */
  readonly href?: string
  readonly disabled?: boolean | undefined
  /** Shows a spinner and ignores clicks, but keeps the focus. */
  readonly isBusy?: boolean | undefined
  readonly isPressed?: boolean
  readonly onClick?: (() => unknown) | undefined
  readonly children?: ComponentChildren
}

/** A button with text, an icon or both. */
export function Button(props: ButtonProps): JSX.Element {
  const { variant = 'default', size = 'normal', icon: Icon, label, isBusy = false, children } = props
  const shared = {
    class: `button button-${variant} button-${size}${children === undefined ? ' button-icon' : ''}`,
    title: label,
    'aria-label': label,
  }
  const content = (
    <>
      {isBusy ? <span class="spinner" /> : Icon && <Icon size={15} aria-hidden="true" />}
      {children}
    </>
  )
  if (props.href !== undefined)
    return (
      <a {...shared} href={props.href}>
        {content}
      </a>
    )
  return (
    <button
      {...shared}
      type={props.type ?? 'button'}
      disabled={props.disabled}
      aria-disabled={isBusy || undefined}
      aria-pressed={props.isPressed}
      onClick={(event) => (isBusy ? event.preventDefault() : void props.onClick?.())}
    >
      {content}
    </button>
  )
}
