/** Saves data from the page as a file. */

/** The browser reads the data after the click has returned. */
const REVOKE_AFTER_MS = 60_000

/** Characters that are unsafe in a file name become `_`. The type keeps a browser from rendering the content. */
export function download(name: string, parts: readonly BlobPart[]): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([...parts], { type: 'application/octet-stream' }))
  link.download = name.replace(/[^\w.-]/g, '_')
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), REVOKE_AFTER_MS)
}
