/** dledger beside its peers: sends alone, or with `--job` the whole job of sending, delivering and acknowledging. */
await (process.argv.includes('--job') ? import('./compare/job.ts') : import('./compare/sends.ts'))
