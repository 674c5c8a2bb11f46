/** dledger beside its peers: with `--stock` under stock clients, or with `--job` under load generators. */
if (process.argv.includes('--stock')) await import('./stock.ts')
else if (process.argv.includes('--job')) await import('./job.ts')
else {
  console.error('compare needs --stock or --job')
  process.exit(2)
}
