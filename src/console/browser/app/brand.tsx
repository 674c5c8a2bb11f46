/** The product's mark and name. */
import type { JSX } from 'preact'

/** The same drawing as favicon.svg. */
export function Brand(): JSX.Element {
  return (
    <div class="brand">
      <svg viewBox="0 0 32 32" width="26" height="26" aria-hidden="true">
        <rect width="32" height="32" rx="8" fill="#4f46e5" />
        <path d="M9 10h14M9 16h14M9 22h7" stroke="#fff" stroke-width="3" stroke-linecap="round" />
        <circle cx="22.5" cy="22" r="2" fill="#6ee7b7" />
      </svg>
      dledger
    </div>
  )
}
