/** The state of a user and of authentication, as both pages show it. */
import type { JSX } from 'preact'
import type { UserSummary } from '../../../../rpc/generated/access-types.ts'
import { Badge, Notice, session } from '../../kit/index.ts'
import { t } from './strings.ts'

/** Super or normal. */
export function TypeBadge({ user }: { readonly user: UserSummary }): JSX.Element {
  return user.type === 'Super' ? <Badge tone="info">{t.super}</Badge> : <Badge>{t.normal}</Badge>
}

/** Enabled or disabled. */
export function StatusBadge({ user }: { readonly user: UserSummary }): JSX.Element {
  return (
    <Badge tone={user.enabled ? 'good' : 'warn'} hasDot>
      {user.enabled ? t.enabled : t.disabled}
    </Badge>
  )
}

/** Says that users and policies restrict nobody yet. */
export function AuthOffNotice(): JSX.Element | null {
  return session.value?.auth === 'off' ? (
    <Notice tone="warn" title={t.authOff}>
      {t.authOffHint}
    </Notice>
  ) : null
}
