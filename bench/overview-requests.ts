/** The requests of the console's Overview page, without a browser. test/browser/pages.test.ts compares them with the page's. */
import type { ClusterHistory } from '../src/rpc/generated/monitor-types.ts'

/** The paths that the page and its frame poll, with their bodies. The history is requested from the previous poll on. */
export function overviewRequests(sinceMs: number): readonly (readonly [path: string, body?: object])[] {
  return [
    ['api/view/cluster-history', { sinceMs }],
    ['api/view/cluster-events', { limit: 50 }],
    ['api/view/groups', { sort: 'lag', isDescending: true, filter: 'lagging', limit: 6 }],
    // Once for the page and once for the header.
    ['api/view/cluster-status', {}],
    ['api/view/cluster-status', {}],
    ['api/session'],
  ]
}

export class OpenOverview {
  readonly #url: string
  #sinceMs = 0

  /** `url` is the console's address, with a trailing slash. */
  constructor(url: string) {
    this.#url = url
  }

  /** Polls once. Rejects if a request fails. */
  async poll(): Promise<void> {
    const headers = {
      'content-type': 'application/json',
      'x-dledger-console': '1',
      origin: new URL(this.#url).origin,
    }
    const [history = ''] = await Promise.all(
      overviewRequests(this.#sinceMs).map(([path, body]) =>
        fetchText(`${this.#url}${path}`, {
          headers,
          ...(body && { method: 'POST', body: JSON.stringify(body) }),
        }),
      ),
    )
    this.#sinceMs = (JSON.parse(history) as ClusterHistory).nextSinceMs
  }
}

/** Rejects unless the status is 200, so that a refused request cannot pass for a cheap one. */
export async function fetchText(url: string, init?: RequestInit): Promise<string> {
  const response = await fetch(url, init)
  const text = await response.text()
  if (response.status !== 200) throw new Error(`${url} answered ${response.status}: ${text}`)
  return text
}
