/** Finds and starts the machine's Chromium. playwright-core downloads no browser. */
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { type Browser, chromium } from 'playwright-core'

const NAMES = ['chromium', 'chromium-browser', 'google-chrome']
const FLAGS = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--no-proxy-server',
]

/** Starts the program that `DLEDGER_CHROMIUM` names, or else the first Chromium on `PATH`. */
export function launchChromium(): Promise<Browser> {
  const directories = (process.env['PATH'] ?? '').split(delimiter)
  const candidates = NAMES.flatMap((name) => directories.map((directory) => join(directory, name)))
  const executablePath = process.env['DLEDGER_CHROMIUM'] || candidates.find((path) => existsSync(path))
  if (executablePath === undefined) {
    throw new Error(`None of ${NAMES.join(', ')} is on PATH. Install Chromium or set DLEDGER_CHROMIUM.`)
  }
  return chromium.launch({ executablePath, args: FLAGS, timeout: 90_000 })
}
