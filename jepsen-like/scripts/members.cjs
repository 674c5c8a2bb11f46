/**
 * `node members.cjs HOST:PORT,...` reads `dledger-cli status --json`, and prints `ID HOST` for each member and `leader HOST`.
 * The group may name a member differently from the arguments, so hosts that share an address are the same.
 */
'use strict'

const { lookup } = require('node:dns/promises')
const { readFileSync } = require('node:fs')

const endpoints = process.argv[2].split(',').map(split)
const listed = endpoints.map(({ host }) => host)

function split(endpoint) {
  return { host: endpoint.replace(/:\d+$/, '').replace(/^\[|\]$/g, ''), port: endpoint.split(':').at(-1) }
}

async function addressesOf(host) {
  const found = await lookup(host, { all: true }).catch(() => [])
  return found.map(({ address }) => address)
}

/** The listed host that stands for `host`, or else `host`. */
async function listedName(host) {
  if (listed.includes(host)) return host
  const [own, ...others] = await Promise.all([host, ...listed].map(addressesOf))
  return listed.find((_, at) => others[at].some((address) => own.includes(address))) ?? host
}

async function locate({ leaderId, members }) {
  // The id is 0 if nobody answered.
  const known = members.filter(({ id }) => id !== 0)
  return Promise.all(
    known.map(async ({ id, endpoint }) => {
      const { host, port } = split(endpoint)
      return { id, leads: id === leaderId, host: await listedName(host), port }
    }),
  )
}

async function main() {
  const { groups = [] } = JSON.parse(readFileSync(0, 'utf8') || '{}')
  const located = await Promise.all(groups.map(locate))
  // `status` also reports the other groups of a cluster, which may run on the same hosts.
  const isListed = ({ host, port }) => endpoints.some((one) => one.host === host && one.port === port)
  const own = located.filter((members) => members.some(isListed))
  for (const { id, leads, host } of (own.length > 0 ? own : located).flat()) {
    console.log(leads ? `${id} ${host}\nleader ${host}` : `${id} ${host}`)
  }
}

void main()
