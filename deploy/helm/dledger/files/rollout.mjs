/**
 * Replaces the outdated pods of the StatefulSet without costing the group its majority. Pods are evicted instead of
 * deleted, so the API server counts a rollout and a node drain against the same disruption budget.
 * usage: node rollout.mjs API_URL SERVICE_ACCOUNT_DIRECTORY CHECK_COMMAND
 */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'

const [server, account, checkCommand] = process.argv.slice(2)
const namespace = readFileSync(`${account}/namespace`, 'utf8')
const PODS = `api/v1/namespaces/${namespace}/pods`

process.on('SIGTERM', () => process.exit(0))
for (let reported; ; await setTimeout(2000)) {
  const state = await step().catch((error) => `waiting: ${error.cause?.message ?? error.message}`)
  if (state !== reported) console.log(state)
  reported = state
}

async function step() {
  const pod = await nextPod()
  if (pod === undefined) return 'no pod is outdated'
  const { name, uid } = pod.metadata
  if (isReady(pod)) {
    const check = spawnSync('sh', ['-ec', checkCommand], { encoding: 'utf8', timeout: 300_000 })
    if (check.status !== 0) throw check.error ?? new Error(`the check failed\n${check.stdout}${check.stderr}`)
    if ((await nextPod())?.metadata.uid !== uid) throw new Error('the pods changed during the check')
  }
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }
  await call(`${PODS}/${name}/eviction`, { ...eviction, deleteOptions: { preconditions: { uid } } })
  return `evicted ${name}`
}

/** The pod to replace now, if any is outdated. Throws the reason if the rollout must wait. */
async function nextPod() {
  const { metadata, spec, status } = await call(`apis/apps/v1/namespaces/${namespace}/statefulsets/dledger`)
  if (status.observedGeneration !== metadata.generation) throw new Error('the StatefulSet has just changed')
  const { items } = await call(`${PODS}?labelSelector=app.kubernetes.io/name=dledger`)
  const pods = items.filter((pod) => pod.metadata.deletionTimestamp === undefined)
  const outdated = pods.filter((pod) => pod.metadata.labels['controller-revision-hash'] !== status.updateRevision)
  // A pod that is down comes first, because the change may be its repair.
  const down = outdated.find((pod) => !isReady(pod))
  if (down !== undefined || outdated.length === 0) return down
  const available = Math.min(pods.filter(isReady).length, status.availableReplicas)
  if (available < spec.replicas) throw new Error(`${available} of ${spec.replicas} pods are available`)
  return outdated.at(-1)
}

function isReady(pod) {
  return pod.status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True')
}

async function call(path, body) {
  // The kubelet rotates the token.
  const authorization = `Bearer ${readFileSync(`${account}/token`, 'utf8')}`
  const response = await fetch(`${server}/${path}`, {
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
    headers: { authorization, 'content-type': 'application/json' },
    signal: AbortSignal.timeout(30_000),
  })
  const answer = await response.json()
  if (!response.ok) throw new Error(`${path}: ${answer.message}`)
  return answer
}
