/** The list of pages, in the sidebar and in the menu of a narrow window. */
import {
  ArrowLeftRight,
  BookText,
  Cable,
  Clock,
  Coffee,
  Gauge,
  Layers,
  LayoutDashboard,
  type LucideIcon,
  MailSearch,
  MailX,
  Network,
  Radio,
  Settings,
  ShieldCheck,
  SlidersHorizontal,
  Users,
} from 'lucide-preact'
import type { JSX } from 'preact'
import { href, route } from '../core/router.ts'
import type { PageId } from './pages.ts'
import { t } from './strings.ts'

export interface Section {
  readonly title: string
  readonly links: readonly { readonly id: PageId; readonly title: string; readonly icon: LucideIcon }[]
}

/** The pages by section, in the current language. */
export function sections(): readonly Section[] {
  return [
    {
      title: t.cluster,
      links: [
        { id: '', title: t.overview, icon: LayoutDashboard },
        { id: 'raft', title: t.raft, icon: Network },
      ],
    },
    {
      title: t.messaging,
      links: [
        { id: 'topics', title: t.topics, icon: Layers },
        { id: 'groups', title: t.groups, icon: Users },
        { id: 'clients', title: t.clients, icon: Cable },
        { id: 'mqtt', title: 'MQTT', icon: Radio },
        { id: 'amqp', title: 'JMS / AMQP', icon: Coffee },
      ],
    },
    {
      title: t.inspect,
      links: [
        { id: 'messages', title: t.messages, icon: MailSearch },
        { id: 'dead-letters', title: t.deadLetters, icon: MailX },
        { id: 'delayed', title: t.delayed, icon: Clock },
        { id: 'transactions', title: t.transactions, icon: ArrowLeftRight },
        { id: 'ledgers', title: t.ledgers, icon: BookText },
      ],
    },
    {
      title: t.administration,
      links: [
        { id: 'settings', title: t.settings, icon: Settings },
        { id: 'quotas', title: t.quotas, icon: Gauge },
        { id: 'config', title: t.config, icon: SlidersHorizontal },
        { id: 'access', title: t.access, icon: ShieldCheck },
      ],
    },
  ]
}

/** Links to all pages, with the current one marked. */
export function Navigation(props: { readonly onFollow?: () => void }): JSX.Element {
  const current = route.value.path[0] ?? ''
  return (
    <nav class="nav" aria-label={t.navigation}>
      {sections().map((section) => (
        <div key={section.title}>
          <p class="nav-section">{section.title}</p>
          <ul>
            {section.links.map(({ id, title, icon: Icon }) => (
              <li key={id}>
                <a
                  href={href([id])}
                  aria-current={id === current ? 'page' : undefined}
                  onClick={props.onFollow}
                >
                  <Icon size={16} aria-hidden="true" />
                  {title}
                </a>
              </li>
            ))}
          </ul>
        </div>
      ))}
    </nav>
  )
}
