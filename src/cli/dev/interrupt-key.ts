/**
 * Ctrl-C under `npm start`. As a signal it reaches npm's shell too, and where that is dash it dies of it, so that npm
 * ends with 130 however well everything stopped. Read as a key, it is told to this process alone, and npm ends with 0.
 */
import { readFileSync } from 'node:fs'

const CTRL_C = 3
/** In /proc/PID/stat behind the name: state, parent, process group, session, terminal, the group in its foreground. */
const GROUP = 2
const FOREGROUND = 5

/** Calls `pressed` at each Ctrl-C, if a terminal is there that listens to this process. The process may end meanwhile. */
export function onInterruptKey(pressed: () => void): void {
  const { stdin } = process
  if (!stdin.isTTY || !isInForeground(ownStat())) return
  stdin.setRawMode(true)
  stdin.on('data', (keys: Buffer) => {
    if (keys.includes(CTRL_C)) pressed()
  })
  // A terminal that is closed sends SIGHUP as well.
  stdin.on('error', () => {})
  // A question that was asked before has paused it.
  stdin.resume()
  stdin.unref()
}

/** Who changes a terminal from behind is stopped by it. Only Linux tells; elsewhere the shell is another one. */
export function isInForeground(stat: string): boolean {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return fields.length > FOREGROUND && fields[GROUP] === fields[FOREGROUND]
}

function ownStat(): string {
  try {
    return readFileSync('/proc/self/stat', 'utf8')
  } catch {
    return ''
  }
}
