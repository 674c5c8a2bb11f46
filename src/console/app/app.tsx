/** The frame around every page. */
import type { JSX } from 'preact'
import { Confirmations } from '../kit/dialog.tsx'
import { route } from '../kit/index.ts'
import { Toasts } from '../kit/toast.tsx'
import { type PageId, PAGES } from './pages.ts'

/** The root component. */
export function App(): JSX.Element {
  const [id = '', ...path] = route.value.path
  const Current = PAGES[id as PageId]
  return (
    <main>
      {Current && <Current path={path} />}
      <Confirmations />
      <Toasts />
    </main>
  )
}
