/** The page of the current route, and what takes its place if there is none or it throws. */
import { Compass } from 'lucide-preact'
import type { JSX } from 'preact'
import { useEffect, useErrorBoundary } from 'preact/hooks'
import { messageOf } from '../../../base/errors.ts'
import { Button, Card, Empty, Notice, Page, route, visible } from '../kit/index.ts'
import { type PageId, PAGES } from './pages.ts'
import { t } from './strings.ts'

/** An error stays inside the page: the frame keeps working, and the next route starts clean. */
export function CurrentPage(): JSX.Element {
  const [error, reset] = useErrorBoundary((thrown) => reportError(thrown))
  const current = route.value
  useEffect(() => {
    if (error !== undefined) reset()
  }, [current])
  if (error !== undefined) {
    return (
      <Page title={t.crashed}>
        <Notice
          tone="bad"
          action={
            <Button size="small" onClick={() => location.reload()}>
              {t.reload}
            </Button>
          }
        >
          {visible(messageOf(error))}
        </Notice>
      </Page>
    )
  }
  const [id = '', ...path] = current.path
  const Current = Object.hasOwn(PAGES, id) ? PAGES[id as PageId] : undefined
  if (Current !== undefined) return <Current path={path} />
  return (
    <Page title={t.notFound}>
      <Card>
        <Empty icon={Compass} title={t.notFoundHint} action={<Button href="#/">{t.toOverview}</Button>} />
      </Card>
    </Page>
  )
}
