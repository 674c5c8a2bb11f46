/** The component of each page, by the first segment of its route. */
import type { ComponentType } from 'preact'
import type { PageProps } from '../kit/index.ts'
import { AccessPage } from '../pages/access/access-page.tsx'
import { AmqpPage } from '../pages/amqp/amqp-page.tsx'
import { ClientsPage } from '../pages/clients/clients-page.tsx'
import { ConfigPage } from '../pages/config/config-page.tsx'
import { DeadLettersPage } from '../pages/dead-letters/dead-letters-page.tsx'
import { DelayedPage } from '../pages/delayed/delayed-page.tsx'
import { GroupsPage } from '../pages/groups/groups-page.tsx'
import { LedgersPage } from '../pages/ledgers/ledgers-page.tsx'
import { MessagesPage } from '../pages/messages/messages-page.tsx'
import { MqttPage } from '../pages/mqtt/mqtt-page.tsx'
import { OverviewPage } from '../pages/overview/overview-page.tsx'
import { RaftPage } from '../pages/raft/raft-page.tsx'
import { QuotasPage } from '../pages/settings/quotas-page.tsx'
import { SettingsPage } from '../pages/settings/settings-page.tsx'
import { TopicsPage } from '../pages/topics/topics-page.tsx'
import { TransactionsPage } from '../pages/transactions/transactions-page.tsx'

export const PAGES = {
  '': OverviewPage,
  raft: RaftPage,
  topics: TopicsPage,
  groups: GroupsPage,
  clients: ClientsPage,
  mqtt: MqttPage,
  amqp: AmqpPage,
  messages: MessagesPage,
  'dead-letters': DeadLettersPage,
  delayed: DelayedPage,
  transactions: TransactionsPage,
  ledgers: LedgersPage,
  settings: SettingsPage,
  quotas: QuotasPage,
  config: ConfigPage,
  access: AccessPage,
} satisfies Record<string, ComponentType<PageProps>>

export type PageId = keyof typeof PAGES
