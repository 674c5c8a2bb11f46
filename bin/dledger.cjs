#!/usr/bin/env node
/** Starts `dledger`, after sizing the libuv thread pool and checking the Node version. */
'use strict'

// SIGHUP would end a server that is still loading, and systemd does not restart after that signal. It is sent again
// until the server has its own handler.
if (['broker', 'namesrv', 'dev-member'].includes(process.argv[2])) {
  process.on('SIGHUP', () => {
    if (process.listenerCount('SIGHUP') === 1)
      setTimeout(() => process.kill(process.pid, 'SIGHUP'), 200).unref()
  })
  // V8's memory reducer discards optimized code when the load pauses, so `IdleRelease` replaces it. An
  // unsupported Node would complain of the flag.
  if (require('./node-version.cjs').nodeFault() === '')
    require('node:v8').setFlagsFromString('--memory-reducer-gc-count=0')
}

process.env.UV_THREADPOOL_SIZE = process.env.UV_THREADPOOL_SIZE || '16'
// A server changes V8's flags once its code has loaded, so it could not save that code.
require('./launch.cjs')('dledger', { usesCodeCache: process.argv[2] === 'dev' })
