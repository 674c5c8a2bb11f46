/** Polls a view whose rows the server searches, sorts and pages. */
import { useEffect, useState } from 'preact/hooks'
import type { Json, View, ViewRequest, ViewResponse } from '../../../server/api.ts'
import { POLL_MS, type Query, useQuery, view } from '../../kit/index.ts'

/** A poll costs the member time in proportion to the whole list, so a longer list is polled less often. */
const LONG_LIST_ROWS = 2_000
const LONG_LIST_POLL_MS = 30_000

/** The rows of the previous request stay while those of a changed one load. */
export function useView<V extends View>(
  name: V['name'],
  request: ViewRequest<V>,
): Query<Json<ViewResponse<V>>> {
  const [isLong, setLong] = useState(false)
  const query = useQuery((signal) => view<V>(name, request, signal), [name, JSON.stringify(request)], {
    keepsPrevious: true,
    pollMs: isLong ? LONG_LIST_POLL_MS : POLL_MS,
  })
  const total = (query.data as { readonly total?: unknown } | undefined)?.total
  useEffect(() => {
    if (typeof total === 'number' && total > LONG_LIST_ROWS) setLong(true)
  }, [total])
  return query
}
