/** The pages of the manual that the console serves, and how text refers to them. Pure. */

/** A reference such as `docs/operating/runbook.md#no-leader`, as the only capturing group. The build renders these folders. */
export const MANUAL_REFERENCE = /\b(docs\/(?:operating|using|reference)\/[\w-]+\.md(?:#[\w-]+)?)/

/** The address of a reference, relative to the console's root. */
export function manualAddress(reference: string): string {
  return reference.replace(/^docs\/(.+)\.md/, 'manual/$1.html')
}
