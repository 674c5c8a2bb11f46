/**
 * Cleans up after its parent process, however that ends. It detects the end when its standard input closes.
 *
 *   node reaper.ts PID HOSTS_FILE
 */
import { existsSync } from 'node:fs'
import { removeLeftovers } from './cleanup.ts'
import { healNow } from './scripts.ts'

const [parentPid = '', hostsFile = ''] = process.argv.slice(2)
process.stdin.resume().once('close', () => {
  if (existsSync(hostsFile)) healNow(hostsFile)
  removeLeftovers(Number(parentPid))
})
