#!/usr/bin/env node
/** Starts `dledger`, after sizing the libuv thread pool and checking the Node version. */
'use strict'

// SIGHUP would end a server that is still loading, and systemd does not restart after that signal. It is sent again
// until the server has its own handler.
if (process.argv[2] === 'broker' || process.argv[2] === 'namesrv') {
  process.on('SIGHUP', () => {
    if (process.listenerCount('SIGHUP') === 1)
      setTimeout(() => process.kill(process.pid, 'SIGHUP'), 200).unref()
  })
}

process.env.UV_THREADPOOL_SIZE = process.env.UV_THREADPOOL_SIZE || '16'
require('./launch.cjs')('dledger')
