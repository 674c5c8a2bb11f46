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

// Administration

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
  // Administration
}
