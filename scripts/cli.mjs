/** `npm run cli -- COMMAND`: sets the project up and runs `dledger-cli`. */
import { refuseLostFlags } from './lost-flags.mjs'
import { setUp } from './setup.mjs'

refuseLostFlags('cli', 'npm run cli')
setUp()
await import('../bin/dledger-cli.cjs')
