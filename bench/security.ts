/** The cost of security on the send rate: an open group, one with authentication, and one with all TLS as well. */
import { join } from 'node:path'
import { setSecurity } from './client-security.ts'
import { loopbackPlaces, startMembers } from './cluster.ts'
import { groupOf } from './member-config.ts'
import { withOptions } from './options.ts'
import { short } from './report.ts'
import { createUser, generateAuth, generateTls, newCredentials } from './secure-group.ts'
import { measureInTurns, printComparison, rateOf, type Subject, TOPIC } from './send-comparison.ts'

const MEMBERS = 3
const OPEN = { name: 'open', hasAuth: false, hasTls: false }
const SECURED = [
  { name: 'auth', hasAuth: true, hasTls: false, ratioMin: 0.9 },
  { name: 'auth-and-tls', hasAuth: true, hasTls: true, ratioMin: 0.7 },
]

await withOptions({ seconds: 4, rounds: 3 }, async (options) => {
  const subjects: Subject[] = []
  try {
    for (const level of [OPEN, ...SECURED])
      subjects.push(await start(level, join(options.folder, level.name)))
    await measureInTurns(subjects, options)
  } finally {
    await Promise.all(subjects.map(({ cluster }) => cluster.close()))
  }
  printComparison(subjects)
  for (const { name, ratioMin } of SECURED) {
    const ratio = rateOf(subjects, name) / rateOf(subjects, OPEN.name)
    console.log(`${name} / ${OPEN.name}: ${short(ratio)} (target: at least ${ratioMin})`)
  }
})

/** A secured group is configured as by `dledger init`, and its load comes from a normal user with a policy. */
async function start({ name, hasAuth, hasTls }: typeof OPEN, folder: string): Promise<Subject> {
  const places = await loopbackPlaces(MEMBERS)
  const auth = hasAuth ? generateAuth(folder) : undefined
  const generated = hasTls ? await generateTls(folder, groupOf(MEMBERS), ['127.0.0.1']) : undefined
  const tls = generated && { caPath: generated.caPath }
  for (const { host, clientPort } of places) {
    setSecurity(`${host}:${clientPort}`, { credentials: auth?.credentials, tls })
  }
  const config = { ...auth?.member, ...generated?.member, namespaces: { isolate: hasAuth } }
  const cluster = await startMembers(places, folder, { config })
  const credentials = auth && newCredentials('producer')
  if (credentials !== undefined)
    await createUser(cluster.addresses()[0] ?? '', credentials, [`Topic:${TOPIC}`])
  await cluster.createTopic(TOPIC)
  return { name, cluster, security: { credentials, tls }, runs: [] }
}
