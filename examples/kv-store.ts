/**
 * A replicated key-value store over HTTP. Start any number of copies, each on its own port:
 * `node examples/kv-store.ts localhost:8081,localhost:8082,localhost:8083 3000`.
 * Then `curl -X PUT -d blue localhost:3000/color`, and `curl localhost:3000/color` at any copy.
 */
import { createServer, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { connect } from 'dledger'

const [endpoints = 'localhost', port = '3000'] = process.argv.slice(2)
const client = await connect({ endpoints })
const ledger = client.ledger('example-kv')
await ledger.create().catch((error) => {
  if (error.code !== 'LEDGER_EXISTS') throw error // An operator may have changed the limits.
})

const store = await ledger.replicate({
  initial: () => new Map<string, string>(),
  // Every copy applies the same commands in the same order. The proposer gets the result: the previous value.
  apply(map, { key, value }: { key: string; value?: string }) {
    const previous = map.get(key)
    if (value === undefined) map.delete(key)
    else map.set(key, value)
    return previous
  },
  save: (map) => JSON.stringify([...map]),
  load: (bytes) => new Map<string, string>(JSON.parse(bytes.toString())),
})

async function handle(request: IncomingMessage): Promise<[status: number, body?: string | undefined]> {
  const key = request.url ?? '/'
  if (request.method === 'PUT') return [200, await store.propose({ key, value: await text(request) })]
  if (request.method === 'DELETE') return [200, await store.propose({ key })]
  if (request.method !== 'GET') return [405]
  const value = (await store.read()).get(key)
  return [value === undefined ? 404 : 200, value]
}

const server = createServer((request, response) => {
  handle(request).then(
    ([status, body]) => response.writeHead(status).end(body),
    (error) => response.writeHead(503).end(`${error.message} (outcome: ${error.outcome})`),
  )
})
server.listen(Number(port), '127.0.0.1', () => console.log('listening on', server.address()))

// If the replica fails, the process ends with the index and the cause.
await store.stopped
