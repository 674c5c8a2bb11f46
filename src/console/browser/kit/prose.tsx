/** Sentences of a member, and links into the manual that the member serves. */
import type { JSX } from 'preact'
import { MANUAL_REFERENCE, manualAddress } from '../core/manual.ts'
import { visible } from '../core/text.ts'

/** A member's text, in which each reference to the manual is a link. */
export function Prose(props: { readonly value: string; readonly hasLines?: boolean }): JSX.Element {
  const parts = props.value.split(MANUAL_REFERENCE)
  return (
    <>
      {parts.map((part, at) =>
        at % 2 === 0 ? visible(part, props.hasLines) : <ManualLink key={at} page={part} />,
      )}
    </>
  )
}

/** `page` is a path such as `docs/operating/runbook.md#no-leader`. It opens in a new tab, so that the console stays in view. */
export function ManualLink({ page }: { readonly page: string }): JSX.Element {
  return (
    <a class="manual-link" href={manualAddress(page)} target="_blank" rel="noreferrer" lang="en">
      {page}
    </a>
  )
}
