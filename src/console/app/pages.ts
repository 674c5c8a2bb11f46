/** The component of each page, by the first segment of its route. The sidebar lists the pages that are here. */
import type { ComponentType } from 'preact'
import type { PageProps } from '../kit/index.ts'

// Cluster
import { OverviewPage } from '../pages/overview/overview-page.tsx'
import { RaftPage } from '../pages/raft/raft-page.tsx'

// Topics and consumers
import { ClientsPage } from '../pages/clients/clients-page.tsx'
import { GroupsPage } from '../pages/groups/groups-page.tsx'
import { TopicsPage } from '../pages/topics/topics-page.tsx'

// Messages
import { DeadLettersPage } from '../pages/dead-letters/dead-letters-page.tsx'
import { DelayedPage } from '../pages/delayed/delayed-page.tsx'
import { LedgersPage } from '../pages/ledgers/ledgers-page.tsx'
import { MessagesPage } from '../pages/messages/messages-page.tsx'
import { TransactionsPage } from '../pages/transactions/transactions-page.tsx'

// Administration
import { AccessPage } from '../pages/access/access-page.tsx'
import { ConfigPage } from '../pages/config/config-page.tsx'

export type PageId =
  | ''
  | 'raft'
  | 'topics'
  | 'groups'
  | 'clients'
  | 'messages'
  | 'dead-letters'
  | 'delayed'
  | 'transactions'
  | 'ledgers'
  | 'config'
  | 'access'

export const PAGES: { readonly [Id in PageId]?: ComponentType<PageProps> } = {
  // Cluster
  '': OverviewPage,
  raft: RaftPage,
  // Topics and consumers
  topics: TopicsPage,
  groups: GroupsPage,
  clients: ClientsPage,
  // Messages
  messages: MessagesPage,
  'dead-letters': DeadLettersPage,
  delayed: DelayedPage,
  transactions: TransactionsPage,
  ledgers: LedgersPage,
  // Administration
  config: ConfigPage,
  access: AccessPage,
}
