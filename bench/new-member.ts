/** One more member with an empty folder for the group of a bench. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { openClient } from '../src/rpc/client.ts'
import type { MembersCalls } from '../src/rpc/generated/members-types.ts'
import { projectFolder, sleep, startLogged } from './children.ts'
import { loopbackPlaces, type Member } from './cluster.ts'
import { memberConfig } from './member-config.ts'

const CALL_MS = 5_000
const ANSWER_MS_MAX = 20_000
const POLL_MS = 100

/** Starts it and resolves when the group, asked at `address`, has begun to send it the log. */
export async function addMember(address: string, group: string, id: number, folder: string): Promise<Member> {
  const [place] = await loopbackPlaces(1)
  if (place === undefined) throw new Error('a place was asked for')
  const config = join(folder, `member-${id}.yaml`)
  const logFile = join(folder, `member-${id}.log`)
  const itself = { ...place, id }
  const more = { bootstrap: undefined, join: 'bench', group }
  writeFileSync(config, memberConfig(itself, [itself], join(folder, `data-${id}`), more))
  const process = startLogged([join(projectFolder(), 'bin', 'dledger.cjs'), 'broker', '-c', config], logFile)
  const clientAddress = `${place.host}:${place.clientPort}`
  const peerAddress = `${place.host}:${place.peerPort}`
  const client = openClient<MembersCalls>({ service: 'dledger.v1.Members', address })
  try {
    const request = { id, peerEndpoint: peerAddress, clientEndpoint: clientAddress, listens: false }
    for (const until = Date.now() + ANSWER_MS_MAX; ; await sleep(POLL_MS)) {
      try {
        await client.call('Add', request, { timeoutMs: CALL_MS })
        return { id, clientAddress, peerAddress, logFile, process }
      } catch (error) {
        if (Date.now() > until) throw error
      }
    }
  } finally {
    client.close()
  }
}
