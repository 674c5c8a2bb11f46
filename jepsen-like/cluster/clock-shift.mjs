/**
 * Preloaded into a member (`node --import`) to shift its wall clock by the milliseconds given in a file, which it
 * polls. The monotonic clock is unaffected, as on a host whose time is set.
 *
 * The file is JavaScript, because stripping its types would load a compiler into every member.
 */
import { readFileSync } from 'node:fs'

const POLL_INTERVAL_MS = 50

const file = new URL(import.meta.url).searchParams.get('file') ?? ''
const rightNow = Date.now
let offMs = 0
Date.now = () => rightNow() + offMs
poll()
setInterval(poll, POLL_INTERVAL_MS).unref()

function poll() {
  try {
    offMs = Number(readFileSync(file, 'utf8')) || 0
  } catch {
    // No offset has been set yet.
  }
}
