/**
 * Runs `dledger` until its standard input closes. `dev` itself watches only the parent process, but a test runner can
 * end the thread of a test and live on.
 */
import { createRequire } from 'node:module'
import { PROGRAM_PATH } from '../ops/program-path.ts'

process.stdin.on('close', () => {
  // Before `dev` handles the signal, it has created nothing.
  if (!process.emit('SIGTERM', 'SIGTERM')) process.exit()
})
process.stdin.resume().unref()
createRequire(import.meta.url)(PROGRAM_PATH)
