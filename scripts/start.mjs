/** `npm start [-- options]`: sets the project up and runs `dledger dev`. */
import { refuseLostFlags } from './lost-flags.mjs'
import { setUp } from './setup.mjs'

refuseLostFlags('start', 'npm start')
setUp()
process.argv.splice(2, 0, 'dev')
await import('../bin/dledger.cjs')
