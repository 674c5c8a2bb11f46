/** The keyboard shortcuts and the dialog that lists them. */
import type { JSX } from 'preact'
import { useEffect } from 'preact/hooks'
import { Dialog } from '../kit/index.ts'
import { t } from './strings.ts'

export type Overlay = 'palette' | 'help' | 'menu'

export const PALETTE_KEY = /Mac|iPhone|iPad/.test(navigator.userAgent) ? '⌘ K' : 'Ctrl K'

/** No shortcut acts while a dialog is open, and `/` and `?` are ordinary characters in a field. */
export function useShortcuts(open: (overlay: Overlay) => void): void {
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (document.querySelector('dialog[open]') !== null) return
      const hasModifier = event.ctrlKey || event.metaKey
      const isTyping =
        event.target instanceof Element &&
        event.target.matches('input:not([type=checkbox]), textarea, select')
      if (hasModifier && (event.key === 'k' || event.key === 'K')) open('palette')
      else if (hasModifier || isTyping) return
      else if (event.key === '?') open('help')
      else if (event.key === '/') {
        const search = searchField()
        if (search === null) open('palette')
        search?.focus()
        search?.select()
      } else return
      event.preventDefault()
    }
    addEventListener('keydown', onKey)
    return () => removeEventListener('keydown', onKey)
  }, [open])
}

/** The page's search box, or in its search form the first required field that is empty. */
function searchField(): HTMLInputElement | null {
  const fields = [...document.querySelectorAll<HTMLInputElement>('main form[role=search] input')]
  const inForm = fields.find(({ required, value }) => required && value === '') ?? fields[0]
  return inForm ?? document.querySelector<HTMLInputElement>('main input[type=search]')
}

/** The list of shortcuts. */
export function Help(props: { readonly onClose: () => void }): JSX.Element {
  const keys = [
    [t.keyPalette, PALETTE_KEY],
    [t.keySearch, '/'],
    [t.keyHelp, '?'],
    [t.keyClose, 'Esc'],
  ]
  return (
    <Dialog title={t.shortcuts} onClose={props.onClose}>
      <dl class="shortcuts">
        {keys.map(([purpose, key]) => (
          <div key={key}>
            <dt>{purpose}</dt>
            <dd>
              <kbd>{key}</kbd>
            </dd>
          </div>
        ))}
      </dl>
    </Dialog>
  )
}
