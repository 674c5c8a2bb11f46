#!/usr/bin/env node
/** Starts `dledger`, after sizing the libuv thread pool, tuning V8 and checking the Node version. */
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
// By default V8 starts a full collection once the heap and external buffers have doubled. A member's heap is small and
// messages flow through buffers, so collections would dominate: they took half of a follower's time.
const v8 = require('node:v8')
v8.setFlagsFromString('--heap-growing-percent=200')
// After a burst, V8 may allocate short-lived objects directly in the old generation from then on. In one process in
// four this hit the per-call objects, adding 10 MB/s of old garbage and making minor collections five times slower.
v8.setFlagsFromString('--no-allocation-site-pretenuring')
require('./launch.cjs')('dledger')
