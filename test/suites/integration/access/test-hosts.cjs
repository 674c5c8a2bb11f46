/** Preloaded into processes, so that `vm2.test` resolves to 127.0.0.2, and so on. A deployment cannot list loopback addresses. */
const dns = require('node:dns')
const { syncBuiltinESMExports } = require('node:module')

const addressOf = (host) => host.replace(/^vm(\d)\.test$/, '127.0.0.$1')

for (const api of [dns, dns.promises]) {
  const { lookup } = api
  api.lookup = (host, ...rest) => lookup(addressOf(host), ...rest)
}
syncBuiltinESMExports()
