/** Checks the Node version. It uses old syntax, so that very old versions can still parse it. */
'use strict'

/** An error message if the version is unsupported, or else ''. Keep it in sync with `engines` in package.json. */
module.exports.nodeFault = function nodeFault(version) {
  var running = version || process.versions.node
  if (parseInt(running, 10) >= 26) return ''
  return 'dledger needs Node 26 or newer, this is ' + running + ': see nodejs.org'
}
