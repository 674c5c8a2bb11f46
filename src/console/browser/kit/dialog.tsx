/** Modal dialogs. A dialog is open while it is rendered; the browser traps the focus, and closing returns it. */
import { signal } from '@preact/signals'
import { X } from 'lucide-preact'
import type { ComponentChildren, JSX } from 'preact'
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { useAction } from '../core/query.ts'
import { visible } from '../core/text.ts'
import { Button } from './button.tsx'
import { TextField } from './fields.tsx'
import { ErrorNotice } from './states.tsx'
import { common } from './strings.ts'

export interface DialogProps {
  readonly title: string
  readonly onClose: () => void
  readonly size?: 'normal' | 'wide' | undefined
  readonly footer?: ComponentChildren
  readonly children?: ComponentChildren
}

/** A dialog with any content. Its first field gets the focus. */
export function Dialog(props: DialogProps): JSX.Element {
  return (
    <Modal {...props}>
      <div class="dialog-body" tabIndex={0}>
        {props.children}
      </div>
      {props.footer !== undefined && <div class="dialog-foot">{props.footer}</div>}
    </Modal>
  )
}

/**
 * A dialog around a form. If `onSubmit` resolves, the dialog closes, unless the result is `false`. If it throws, the
 * dialog shows the error and keeps the input.
 */
export function FormDialog(
  props: DialogProps & {
    readonly submitLabel: string
    readonly onSubmit: () => Promise<unknown>
    readonly isDestructive?: boolean | undefined
    readonly canSubmit?: boolean
  },
): JSX.Element {
  const action = useAction()
  const submit = (event: Event): void => {
    event.preventDefault()
    void action.run(async () => {
      if ((await props.onSubmit()) !== false) props.onClose()
    })
  }
  return (
    <Modal {...props} isLocked={action.isBusy}>
      <form onSubmit={submit}>
        <div class="dialog-body">{props.children}</div>
        {action.error && (
          <div class="dialog-error">
            <ErrorNotice error={action.error} />
          </div>
        )}
        <div class="dialog-foot">
          {props.footer}
          <Button onClick={props.onClose} disabled={action.isBusy}>
            {common.cancel}
          </Button>
          <Button
            type="submit"
            variant={props.isDestructive ? 'danger' : 'primary'}
            isBusy={action.isBusy}
            disabled={props.canSubmit === false}
          >
            {props.submitLabel}
          </Button>
        </div>
      </form>
    </Modal>
  )
}

export interface Confirmation {
  readonly title: string
  /** What will happen, and what cannot be undone. */
  readonly body: ComponentChildren
  readonly confirmLabel: string
  /** True by default. */
  readonly isDestructive?: boolean
  /** A name that the user must type first. */
  readonly typeToConfirm?: string
  /** Runs while the dialog is open, so that the dialog shows its progress and its error. */
  readonly action?: () => Promise<unknown>
}

const pending = signal<(Confirmation & { readonly resolve: (isConfirmed: boolean) => void }) | undefined>(
  undefined,
)

/** Asks before an action. Resolves to true once the user has confirmed and `action` has succeeded. */
export function confirm(confirmation: Confirmation): Promise<boolean> {
  cancelConfirmation()
  return new Promise((resolve) => {
    pending.value = { ...confirmation, resolve }
  })
}

/** Withdraws the open question, if there is one. */
export function cancelConfirmation(): void {
  pending.peek()?.resolve(false)
  pending.value = undefined
}

/** The dialog of `confirm`. The application renders it once. */
export function Confirmations(): JSX.Element | null {
  const asked = pending.value
  const [typed, setTyped] = useState('')
  useLayoutEffect(() => setTyped(''), [asked])
  if (asked === undefined) return null
  const { typeToConfirm } = asked
  const submit = async (): Promise<void> => {
    await asked.action?.()
    asked.resolve(true)
  }
  const close = (): void => {
    if (pending.peek() === asked) cancelConfirmation()
  }
  return (
    <FormDialog
      key={asked}
      title={asked.title}
      submitLabel={asked.confirmLabel}
      isDestructive={asked.isDestructive ?? true}
      canSubmit={typeToConfirm === undefined || typed === typeToConfirm}
      onSubmit={submit}
      onClose={close}
    >
      <div>{typeof asked.body === 'string' ? visible(asked.body, true) : asked.body}</div>
      {typeToConfirm !== undefined && (
        <TextField
          label={common.typeToConfirm(visible(typeToConfirm))}
          value={typed}
          onChange={setTyped}
          mono
        />
      )}
    </FormDialog>
  )
}

function Modal(props: DialogProps & { readonly isLocked?: boolean }): JSX.Element {
  const element = useRef<HTMLDialogElement>(null)
  const id = useId()
  useLayoutEffect(() => {
    const dialog = element.current
    const opener = document.activeElement
    dialog?.showModal()
    dialog?.querySelector<HTMLElement>(':is(input, select, textarea):enabled')?.focus()
    return () => {
      dialog?.close()
      if (opener instanceof HTMLElement) opener.focus()
    }
  }, [])
  const cancel = (event: Event): void => {
    if (event.target !== element.current) return
    event.preventDefault()
    // The browser closes the dialog regardless after a second Escape.
    if (!props.isLocked || !event.cancelable) props.onClose()
  }
  return (
    <dialog
      ref={element}
      class={`dialog dialog-${props.size ?? 'normal'}`}
      aria-labelledby={id}
      onCancel={cancel}
    >
      <div class="dialog-head">
        <h2 id={id}>{visible(props.title)}</h2>
        <Button
          variant="ghost"
          size="small"
          icon={X}
          label={common.close}
          disabled={props.isLocked}
          onClick={props.onClose}
        />
      </div>
      {props.children}
    </dialog>
  )
}
