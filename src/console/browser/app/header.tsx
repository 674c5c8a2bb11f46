/** The bar above every page: the cluster and its verdict, the serving member, the switches and the user. */
import { CircleUser, Keyboard, LogOut, Menu, Search } from 'lucide-preact'
import type { JSX } from 'preact'
import type { SessionInfo } from '../../server/api.ts'
import type { clusterStatusView } from '../../server/views/cluster.ts'
import { isOffline, signOut } from '../core/api.ts'
import {
  apiErrorOf,
  Badge,
  Button,
  Notice,
  route,
  toast,
  type Tone,
  useQuery,
  view,
  visible,
} from '../kit/index.ts'
import { type Overlay, PALETTE_KEY } from './shortcuts.tsx'
import { t } from './strings.ts'
import { Switches } from './switches.tsx'

/** The Overview and Raft pages explain a missing leader themselves. */
const STATUS_PAGES = new Set(['', 'raft'])

/** The banner of a member that is offline, not serving or without a leader stays in view with the bar. */
export function Header(props: {
  readonly info: SessionInfo
  readonly onOpen: (overlay: Overlay) => void
}): JSX.Element {
  const { info, onOpen } = props
  const query = useQuery((signal) => view<typeof clusterStatusView>('cluster-status', {}, signal), [])
  // An old status is not shown: "healthy" must not outlive the connection.
  const status = query.error === undefined ? query.data : undefined
  const hasNoLeader = status?.groups.some(
    ({ group, verdict }) => group === info.group && verdict === 'no leader',
  )
  const leave = (): Promise<void> =>
    signOut().catch((error: unknown) => toast(apiErrorOf(error).message, 'bad'))
  return (
    <header class="header">
      <div class="header-bar">
        <span class="header-menu">
          <Button variant="ghost" icon={Menu} label={t.menu} onClick={() => onOpen('menu')} />
        </span>
        <div class="header-place">
          <strong>{visible(info.cluster)}</strong>
          {!query.isLoading && query.error?.code !== 'FORBIDDEN' && <Verdict verdict={status?.verdict} />}
          <span class="header-member" title={t.servedBy}>
            {t.member(visible(info.group), info.member)}
          </span>
        </div>
        <button type="button" class="header-go" title={t.goTo} onClick={() => onOpen('palette')}>
          <Search size={15} aria-hidden="true" />
          <span>{t.goTo}</span>
          <kbd aria-hidden="true">{PALETTE_KEY}</kbd>
        </button>
        <Switches />
        <span class="header-help">
          <Button variant="ghost" icon={Keyboard} label={t.shortcuts} onClick={() => onOpen('help')} />
        </span>
        {info.user !== undefined && (
          <>
            <span class="header-user">
              <CircleUser size={16} aria-hidden="true" />
              <span>{visible(info.user)}</span>
            </span>
            <Button variant="ghost" icon={LogOut} label={t.signOut} onClick={leave} />
          </>
        )}
      </div>
      {isOffline.value ? (
        <Notice tone="bad" title={t.offline}>
          {t.offlineHint}
        </Notice>
      ) : info.unavailable !== undefined ? (
        <Notice tone="warn" title={t.unavailable}>
          {visible(info.unavailable)}
        </Notice>
      ) : (
        hasNoLeader &&
        !STATUS_PAGES.has(route.value.path[0] ?? '') && (
          <Notice tone="warn" title={t.leaderless} action={<a href="#/">{t.toOverview}</a>}>
            {t.leaderlessHint}
          </Notice>
        )
      )}
    </header>
  )
}

function Verdict({ verdict }: { readonly verdict: string | undefined }): JSX.Element {
  const [label, tone] = describe(verdict)
  return (
    <a href="#/">
      <Badge tone={tone} hasDot>
        {label}
      </Badge>
    </a>
  )
}

function describe(verdict: string | undefined): readonly [string, Tone] {
  if (verdict === 'healthy') return [t.healthy, 'good']
  if (verdict === 'degraded') return [t.degraded, 'warn']
  if (verdict === 'refusing sends') return [t.refusingSends, 'bad']
  if (verdict === 'no leader') return [t.noLeader, 'bad']
  if (verdict === 'unreachable') return [t.unreachable, 'bad']
  return [t.noVerdict, 'neutral']
}
