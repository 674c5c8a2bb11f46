/** The structure of a page: heading, cards, toolbars and tabs. */
import { ChevronRight } from 'lucide-preact'
import type { ComponentChildren, JSX } from 'preact'
import { useEffect } from 'preact/hooks'
import { href, param, route } from '../core/router.ts'
import { visible } from '../core/text.ts'
import { common } from './strings.ts'

/** What the router passes to a page: the decoded segments after the page's own, `['orders']` for `#/topics/orders`. */
export interface PageProps {
  readonly path: readonly string[]
}

/** The root of every page. It sets the document's title and stacks its children. */
export function Page(props: {
  readonly title: string
  readonly description?: ComponentChildren
  /** The pages above this one. */
  readonly crumbs?: readonly { readonly label: string; readonly href: string }[]
  /** Shown next to the title. */
  readonly badges?: ComponentChildren
  readonly actions?: ComponentChildren
  readonly children?: ComponentChildren
}): JSX.Element {
  const title = visible(props.title)
  useEffect(() => {
    document.title = `${title} · dledger`
  }, [title])
  return (
    <div class="page">
      <div class="page-head">
        <div class="page-heading">
          {props.crumbs && (
            <nav class="crumbs" aria-label={common.breadcrumbs}>
              {props.crumbs.map((crumb) => (
                <span key={crumb.href}>
                  <a href={crumb.href}>{visible(crumb.label)}</a>
                  <ChevronRight size={13} aria-hidden="true" />
                </span>
              ))}
            </nav>
          )}
          <div class="row">
            <h1>{title}</h1>
            {props.badges}
          </div>
          {props.description !== undefined && <p class="muted">{props.description}</p>}
        </div>
        {props.actions !== undefined && <div class="row">{props.actions}</div>}
      </div>
      {props.children}
    </div>
  )
}

/** A panel. A `Table` that is its direct child reaches its edges. */
export function Card(props: {
  readonly title?: ComponentChildren
  readonly description?: ComponentChildren
  readonly actions?: ComponentChildren
  readonly children?: ComponentChildren
}): JSX.Element {
  return (
    <section class="card">
      {(props.title !== undefined || props.actions !== undefined) && (
        <div class="card-head">
          <div>
            {props.title !== undefined && <h2>{props.title}</h2>}
            {props.description !== undefined && <p class="muted">{props.description}</p>}
          </div>
          <div class="row">{props.actions}</div>
        </div>
      )}
      <div class="card-body">{props.children}</div>
    </section>
  )
}

/** A wrapping row of search fields, filters and buttons. */
export function Toolbar(props: { readonly children: ComponentChildren }): JSX.Element {
  return <div class="toolbar">{props.children}</div>
}

export interface Tab {
  readonly id: string
  readonly label: string
  readonly count?: number | undefined
  readonly render?: () => ComponentChildren
}

/** The selected tab's id: the URL parameter if it is one of `ids`, otherwise the first. */
export function selectedTab<const Id extends string>(ids: readonly [Id, ...Id[]], name = 'tab'): Id {
  return ids.find((id) => id === param(name)) ?? ids[0]
}

/** Tabs as links, followed by the selected tab's content. A switch drops the URL parameters that `keep` does not name. */
export function Tabs(props: {
  readonly label: string
  readonly tabs: readonly Tab[]
  /** The URL parameter; `tab` by default. */
  readonly param?: string
  readonly keep?: readonly string[]
}): JSX.Element {
  const name = props.param ?? 'tab'
  const selected = props.tabs.find((tab) => tab.id === param(name)) ?? props.tabs[0]
  const kept = Object.fromEntries((props.keep ?? []).map((other) => [other, param(other)]))
  return (
    <>
      <nav class="tabs" aria-label={props.label}>
        {props.tabs.map((tab) => (
          <a
            key={tab.id}
            href={href(route.value.path, { ...kept, [name]: tab.id })}
            aria-current={tab === selected ? 'true' : undefined}
          >
            {tab.label}
            {tab.count !== undefined && <span class="tab-count">{tab.count}</span>}
          </a>
        ))}
      </nav>
      {selected?.render && (
        <div class="stack" key={selected.id}>
          {selected.render()}
        </div>
      )}
    </>
  )
}
