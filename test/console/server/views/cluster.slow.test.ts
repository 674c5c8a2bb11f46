/** The requests that the cluster views accept. */
import { expect, test } from 'vitest'
import { clusterEventsView, clusterHistoryView } from '../../../../src/console/server/views/cluster.ts'

test('an empty request asks for everything', () => {
  expect(clusterHistoryView.request.parse({})).toEqual({ sinceMs: 0 })
  expect(clusterEventsView.request.parse({})).toEqual({ sinceMs: 0, limit: 0 })
})

test.each([-1, 1.5, '1', 2 ** 64])('the cursor %s is refused', (sinceMs) => {
  expect(clusterHistoryView.request.safeParse({ sinceMs }).success).toBe(false)
})
