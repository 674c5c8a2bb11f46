/** Chooses between the sign-in screen and the frame around the pages. The route is the same in both. */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { SessionInfo } from '../../server/api.ts'
import { loadSession } from '../core/api.ts'
import { cancelConfirmation, Confirmations } from '../kit/dialog.tsx'
import { Dialog, href, Loaded, route, session, useQuery } from '../kit/index.ts'
import { Toasts } from '../kit/toast.tsx'
import { SignInPage } from '../pages/sign-in/sign-in-page.tsx'
import { Brand } from './brand.tsx'
import { CurrentPage } from './current-page.tsx'
import { Header } from './header.tsx'
import { Navigation } from './navigation.tsx'
import { Palette } from './palette.tsx'
import { Help, type Overlay, useShortcuts } from './shortcuts.tsx'
import { t } from './strings.ts'
import { Switches } from './switches.tsx'

/** The root component. It polls the session, which also detects a member that has stopped or returned. */
export function App(): JSX.Element {
  const check = useQuery(loadSession, [])
  const info = session.value
  if (info === undefined)
    return check.error ? (
      <Screen>
        <Loaded query={check}>{() => null}</Loaded>
      </Screen>
    ) : (
      <main />
    )
  if (info.auth === 'required' && info.user === undefined)
    return (
      <Screen>
        <SignInPage info={info} />
      </Screen>
    )
  // The key discards all loaded data when another tab signs in as a different user.
  return <Frame key={info.user} info={info} />
}

function Screen(props: { readonly children: ComponentChildren }): JSX.Element {
  return (
    <main class="screen">
      <div class="screen-content stack">
        <Brand />
        {props.children}
      </div>
      <div class="screen-tools row">
        <Switches />
      </div>
    </main>
  )
}

function Frame({ info }: { readonly info: SessionInfo }): JSX.Element {
  const [overlay, setOverlay] = useState<Overlay | undefined>(undefined)
  const close = (): void => setOverlay(undefined)
  useShortcuts(setOverlay)

  const main = useRef<HTMLElement>(null)
  const path = href(route.value.path)
  const shownPath = useRef(path)
  useEffect(() => {
    // As after a page load, a new page starts at its top, and the keyboard continues there.
    if (shownPath.current !== path) {
      close()
      scrollTo(0, 0)
      if (!main.current?.contains(document.activeElement)) main.current?.focus({ preventScroll: true })
    }
    shownPath.current = path
    return cancelConfirmation
  }, [path])
  const skip = (event: Event): void => {
    event.preventDefault()
    main.current?.focus()
  }

  return (
    <div class="frame">
      <a class="skip-link button" href="#main" onClick={skip}>
        {t.skip}
      </a>
      <aside class="sidebar">
        <div class="sidebar-content">
          <Brand />
          <Navigation />
          <p class="sidebar-foot">
            <span>v{info.version}</span>
            <a href="licenses.txt" target="_blank" rel="noreferrer">
              {t.licenses}
            </a>
          </p>
        </div>
      </aside>
      <div class="frame-main">
        <Header info={info} onOpen={setOverlay} />
        <main id="main" ref={main} tabIndex={-1}>
          <CurrentPage key={path} />
        </main>
      </div>
      {overlay === 'palette' && <Palette onClose={close} />}
      {overlay === 'help' && <Help onClose={close} />}
      {overlay === 'menu' && (
        <Dialog title={t.menu} onClose={close}>
          <Navigation onFollow={close} />
        </Dialog>
      )}
      <Confirmations />
      <Toasts />
    </div>
  )
}
