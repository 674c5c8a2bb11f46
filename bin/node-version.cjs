/** Checks the Node version. It uses old syntax, so that very old versions can still parse it. */
'use strict'

/** An error message if the version is unsupported, or else ''. Keep it in sync with `engines` in package.json. */
module.exports.nodeFault = function nodeFault(version) {
  var running = version || process.versions.node
  var parts = running.split('.').map(Number)
  var major = parts[0]
  var minor = parts[1]
  // `zlib.crc32` was added in 22.2.0 and backported to 20.15.0, but not to 21.
  if (major > 22 || (major === 22 && minor >= 2) || (major === 20 && minor >= 15)) return ''
  var oldest = major > 20 ? '22.2.0' : '20.15.0'
  return 'dledger needs Node ' + oldest + ' or newer, this is ' + running + ': see nodejs.org'
}
