/** The views that `api/view/<name>` serves. */
import type { View } from '../api.ts'
import { clusterEventsView, clusterHistoryView, clusterStatusView } from './cluster.ts'

/** One entry for each view. */
export const VIEWS: readonly View[] = [clusterStatusView, clusterHistoryView, clusterEventsView]
