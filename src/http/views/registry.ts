/** The views that `api/view/<name>` serves. */
import type { View } from '../api.ts'

/** One entry for each view. */
export const VIEWS: readonly View[] = []
