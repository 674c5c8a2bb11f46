/** The cost of security on the send rate: an open group, one with authentication, and one with all TLS as well. */
import { join } from 'node:path'
import { setSecurity } from '../harness/clients/security.ts'
import { Group } from '../harness/group.ts'
import { loopbackPlaces } from '../harness/member.ts'
import { createUser, generateAuth, generateTls, newCredentials } from '../harness/secure-group.ts'
import { withOptions } from './options.ts'
import { short } from './report.ts'
import { measureInTurns, printComparison, rateOf, type Subject, TOPIC } from './send-comparison.ts'

const MEMBERS = 3
const OPEN = { name: 'open', hasAuth: false, hasTls: false }
const SECURED = [
  { name: 'auth', hasAuth: true, hasTls: false },
  { name: 'auth-and-tls', hasAuth: true, hasTls: true },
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
  for (const { name } of SECURED) {
    const ratio = rateOf(subjects, name) / rateOf(subjects, OPEN.name)
    console.log(`${name} / ${OPEN.name}: ${short(ratio)}`)
  }
})

/** A secured group is configured as by `dledger init`, and its load comes from a normal user with a policy. */
async function start({ name, hasAuth, hasTls }: typeof OPEN, folder: string): Promise<Subject> {
  const places = await loopbackPlaces(MEMBERS)
  const auth = hasAuth ? generateAuth(folder) : undefined
  const generated = hasTls ? await generateTls(folder, ['127.0.0.1']) : undefined
  const tls = generated && { caPath: generated.caPath }
  for (const { endpoint } of places) setSecurity(endpoint, { credentials: auth?.credentials, tls })
  const config = { ...auth?.member, ...generated?.member, namespaces: { isolate: hasAuth } }
  const cluster = await Group.start({ places, folder, config })
  const credentials = auth && newCredentials('producer')
  if (credentials !== undefined) await createUser(cluster.endpoints[0] ?? '', credentials, [`Topic:${TOPIC}`])
  await cluster.createTopic(TOPIC)
  return { name, cluster, security: { credentials, tls }, runs: [] }
}
