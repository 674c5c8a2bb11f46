/** Routes live in the URL's fragment, `#/topics/orders?tab=queues`, so the console works under any path of a proxy. */
import { type Signal, signal } from '@preact/signals'

export interface Route {
  /** Decoded segments: `['topics', 'orders']`. */
  readonly path: readonly string[]
  readonly params: URLSearchParams
}

/** Query parameters. An empty or undefined value leaves the parameter out. */
export type Params = Readonly<Record<string, string | number | undefined>>

export const route: Signal<Route> = signal(parseRoute(''))

/** Follows the address bar from now on. */
export function startRouter(): void {
  addEventListener('hashchange', readLocation)
  readLocation()
}

/** The inverse of `href`. A segment with invalid percent-encoding is taken literally. */
export function parseRoute(fragment: string): Route {
  const [path = '', ...query] = fragment.replace(/^#/, '').split('?')
  const segments = path.split('/').filter((segment) => segment !== '')
  return { path: segments.map(decode), params: new URLSearchParams(query.join('?')) }
}

/** The link to a route: `href(['topics', name], { tab: 'queues' })`. Segments are encoded here. */
export function href(path: readonly string[], params: Params = {}): string {
  const query = new URLSearchParams()
  for (const [name, value] of Object.entries(params)) {
    if (value !== undefined && value !== '') query.set(name, String(value))
  }
  const text = query.toString()
  return `#/${path.map((segment) => encodeURIComponent(segment)).join('/')}${text === '' ? '' : `?${text}`}`
}

/** The link to the current route with some parameters changed. */
export function hrefWith(changes: Params): string {
  return href(route.value.path, { ...Object.fromEntries(route.value.params), ...changes })
}

/** Goes to a link from `href` and adds a history entry. */
export function navigate(link: string): void {
  location.hash = link
  readLocation()
}

/** A parameter of the current route; `fallback` if it is absent. */
export function param(name: string, fallback = ''): string {
  return route.value.params.get(name) ?? fallback
}

/** Changes parameters of the current route without adding a history entry. */
export function setParams(changes: Params): void {
  history.replaceState(null, '', hrefWith(changes))
  readLocation()
}

function readLocation(): void {
  route.value = parseRoute(location.hash)
}

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment)
  } catch {
    return segment
  }
}
