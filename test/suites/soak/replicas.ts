/** Carries messages through a replicated state machine, whose state is the latest messages. */
import { sleep } from '../../../harness/wait.ts'
import type { Ledger, Replica } from '../../../src/client/index.ts'
import { atEnd, connectClient, poll, type Send, type Session } from './protocols.ts'

/** Rule: more messages than a flow sends while one may be under way. */
const STATE_MESSAGES = 200
/** A ledger that grows beyond this is not being trimmed to its snapshots. */
const LEDGER_ENTRIES_MAX = 5 * STATE_MESSAGES

/** One replica proposes the messages, and another receives them from the entries or from a snapshot. */
export async function replicas(session: Session): Promise<Send> {
  const ledger = (await connectClient(session)).ledger(session.topic)
  const [writer] = await Promise.all([
    startReplica(session, ledger, () => {}),
    startReplica(session, ledger, session.deliver),
  ])
  poll(session, async () => {
    const { firstIndex, lastIndex } = await ledger.status()
    if (lastIndex - firstIndex > LEDGER_ENTRIES_MAX)
      throw new Error(`the ledger still starts at ${firstIndex}`)
    await sleep(30_000)
  })
  return (body) => writer.propose(body)
}

async function startReplica(
  session: Session,
  ledger: Ledger,
  deliver: Session['deliver'],
): Promise<Replica<string[], string, void>> {
  const replica = await ledger.replicate({
    initial: (): string[] => [],
    apply(bodies, body: string) {
      if (bodies.push(body) > STATE_MESSAGES) bodies.shift()
      deliver(body)
    },
    save: (bodies) => JSON.stringify(bodies),
    load(bytes) {
      const bodies = JSON.parse(Buffer.from(bytes).toString()) as string[]
      for (const body of bodies) deliver(body)
      return bodies
    },
    snapshotEvery: 20,
  })
  atEnd(session, () => void replica.close())
  replica.stopped.catch(session.fail)
  return replica
}
