/** The views that `api/view/<name>` serves. */
import type { View } from '../api.ts'
import { CATALOG_VIEWS } from './catalog.ts'
import { clusterEventsView, clusterHistoryView, clusterStatusView } from './cluster.ts'
import { MESSAGE_VIEWS } from './messages.ts'

/** One entry for each view. */
export const VIEWS: readonly View[] = [
  ...CATALOG_VIEWS,
  ...MESSAGE_VIEWS,
  clusterStatusView,
  clusterHistoryView,
  clusterEventsView,
]
