/** Preloaded into a member. SIGUSR2 starts a CPU profile, and the next one writes it to the `file` of this module's URL. */
import { renameSync, writeFileSync } from 'node:fs'
import { Session } from 'node:inspector'

const file = new URL(import.meta.url).searchParams.get('file') ?? ''
const session = new Session()

process.once('SIGUSR2', () => {
  session.connect()
  session.post('Profiler.enable')
  session.post('Profiler.start')
  process.once('SIGUSR2', () => {
    session.post('Profiler.stop', (error, result) => {
      if (error !== null) throw error
      writeFileSync(`${file}.partial`, JSON.stringify(result.profile))
      renameSync(`${file}.partial`, file)
    })
  })
})
