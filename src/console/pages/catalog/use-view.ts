/** Polls a view whose rows the server searches, sorts and pages. */
import type { Json, View, ViewRequest, ViewResponse } from '../../../http/api.ts'
import { type Query, useQuery, view } from '../../kit/index.ts'

/** The rows of the previous request stay while those of a changed one load. */
export function useView<V extends View>(
  name: V['name'],
  request: ViewRequest<V>,
): Query<Json<ViewResponse<V>>> {
  return useQuery((signal) => view<V>(name, request, signal), [name, JSON.stringify(request)], {
    keepsPrevious: true,
  })
}
