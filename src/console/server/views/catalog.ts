/** The views of topics, consumer groups and clients. */
import { clientsView } from './catalog/clients.ts'
import { groupView, topicForwardsView, topicGroupsView, topicView } from './catalog/details.ts'
import { diagnosisView } from './catalog/diagnosis.ts'
import { groupsView, topicsView } from './catalog/lists.ts'
import { resetPreviewView } from './catalog/reset.ts'
import { sendView } from './catalog/send.ts'

/** For `registry.ts`. */
export const CATALOG_VIEWS = [
  topicsView,
  topicView,
  topicGroupsView,
  topicForwardsView,
  sendView,
  groupsView,
  groupView,
  diagnosisView,
  resetPreviewView,
  clientsView,
] as const
