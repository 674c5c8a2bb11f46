/** The sign-in form, or the reason why signing in is impossible on this connection. */
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { SessionInfo } from '../../../server/api.ts'
import { hasSessionExpired, signIn } from '../../core/api.ts'
import { Button, Card, Notice, strings, TextField, useAction, visible } from '../../kit/index.ts'

const t = strings({
  en: {
    title: 'Sign in',
    intro: 'Use the credentials of a broker user.',
    accessKey: 'Access key',
    secretKey: 'Secret key',
    expired: 'Your session has ended. Sign in to continue on the same page.',
    impossible: 'Signing in is not possible here',
    failed: 'Sign-in failed',
  },
  zh: {
    title: '登录',
    intro: '请使用 Broker 用户的凭据。',
    accessKey: 'Access Key',
    secretKey: 'Secret Key',
    expired: '会话已结束。重新登录后将回到当前页面。',
    impossible: '无法在此登录',
    failed: '登录失败',
  },
})

/** No field for a secret is shown where the server would refuse it. */
export function SignInPage({ info }: { readonly info: SessionInfo }): JSX.Element {
  useEffect(() => {
    document.title = `${t.title} · dledger`
  }, [t.title])
  return (
    <Card>
      <div>
        <h1>{t.title}</h1>
        {info.canSignIn && <p class="muted">{t.intro}</p>}
      </div>
      {info.unavailable !== undefined && <Notice tone="warn">{visible(info.unavailable)}</Notice>}
      {info.canSignIn ? (
        <SignInForm />
      ) : (
        <Notice tone="warn" title={t.impossible}>
          {visible(info.reason ?? '')}
        </Notice>
      )}
    </Card>
  )
}

function SignInForm(): JSX.Element {
  const [accessKey, setAccessKey] = useState('')
  const [secretKey, setSecretKey] = useState('')
  const action = useAction()
  const form = useRef<HTMLFormElement>(null)
  useEffect(() => form.current?.querySelector('input')?.focus(), [])
  const submit = (event: Event): void => {
    event.preventDefault()
    void action.run(() => signIn({ accessKey: accessKey.trim(), secretKey }))
  }
  return (
    <form class="stack" ref={form} onSubmit={submit}>
      {hasSessionExpired.value && <Notice>{t.expired}</Notice>}
      <TextField
        label={t.accessKey}
        value={accessKey}
        onChange={setAccessKey}
        autoComplete="username"
        required
      />
      <TextField
        label={t.secretKey}
        type="password"
        value={secretKey}
        onChange={setSecretKey}
        autoComplete="current-password"
        required
      />
      {action.error && (
        <Notice tone="bad" title={t.failed}>
          {visible(action.error.message)}
        </Notice>
      )}
      <Button type="submit" variant="primary" isBusy={action.isBusy}>
        {t.title}
      </Button>
    </form>
  )
}
