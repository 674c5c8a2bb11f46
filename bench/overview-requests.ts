/** The requests of the console's Overview page, without a browser. test/browser/pages.test.ts compares them with the page's. */
import type { ClusterHistory } from '../src/rpc/generated/monitor-types.ts'

/** What the page polls. */
export const OVERVIEW_PATHS = [
  'api/view/cluster-events',
  'api/view/cluster-history',
  'api/view/cluster-status',
] as const

export class OverviewRequests {
  readonly #url: string
  #sinceMs = 0

  /** `url` is the console's address, with a trailing slash. */
  constructor(url: string) {
    this.#url = url
  }

  /** Polls once. Like the page, it asks only for the history since the previous poll. Rejects if a request fails. */
  async poll(): Promise<void> {
    const [events, history, status] = OVERVIEW_PATHS
    const [points] = await Promise.all([
      this.#post(history, { sinceMs: this.#sinceMs }),
      this.#post(events, {}),
      this.#post(status, {}),
    ])
    this.#sinceMs = (JSON.parse(points) as ClusterHistory).nextSinceMs
  }

  #post(path: string, request: object): Promise<string> {
    return fetchText(`${this.#url}${path}`, {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        'x-dledger-console': '1',
        origin: new URL(this.#url).origin,
      },
      body: JSON.stringify(request),
    })
  }
}

/** Rejects unless the status is 200, so that a refused request cannot pass for a cheap one. */
export async function fetchText(url: string, init?: RequestInit): Promise<string> {
  const response = await fetch(url, init)
  const text = await response.text()
  if (response.status !== 200) throw new Error(`${url} answered ${response.status}: ${text}`)
  return text
}
