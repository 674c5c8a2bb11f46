/**
 * `node members.cjs HOST...` reads `dledger-cli status --json`, and prints `ID HOST` for each member and `leader HOST`.
 * The group may name a member differently from the arguments, so hosts that share an address are the same.
 */
'use strict'

const { lookup } = require('node:dns/promises')
const { readFileSync } = require('node:fs')

const listed = process.argv.slice(2)

async function addressesOf(host) {
  const found = await lookup(host, { all: true }).catch(() => [])
  return found.map(({ address }) => address)
}

/** The argument that stands for the endpoint's host, or else that host. */
async function hostOf(endpoint) {
  const host = endpoint.replace(/:\d+$/, '').replace(/^\[|\]$/g, '')
  if (listed.includes(host)) return host
  const [own, ...others] = await Promise.all([host, ...listed].map(addressesOf))
  return listed.find((_, at) => others[at].some((address) => own.includes(address))) ?? host
}

async function locate({ leaderId, members }) {
  // The id is 0 if nobody answered.
  const known = members.filter(({ id }) => id !== 0)
  return Promise.all(
    known.map(async ({ id, endpoint }) => ({ id, leads: id === leaderId, host: await hostOf(endpoint) })),
  )
}

async function main() {
  const { groups = [] } = JSON.parse(readFileSync(0, 'utf8') || '{}')
  const located = await Promise.all(groups.map(locate))
  // `status` also reports the other groups of a cluster.
  const own = located.filter((members) => members.some(({ host }) => listed.includes(host)))
  for (const { id, leads, host } of (own.length > 0 ? own : located).flat()) {
    console.log(leads ? `${id} ${host}\nleader ${host}` : `${id} ${host}`)
  }
}

void main()
