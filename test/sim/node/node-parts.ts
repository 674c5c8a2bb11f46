/** Helpers for node-ring members: their access to storage, loading the state machine, and observing it and the core. */
import { types } from 'node:util'
import type { LogIndex } from '../../../src/base/brand.ts'
import type { Kv, KvRows } from '../../../src/base/ports.ts'
import type { Input, Raft, Ready } from '../../../src/raft/index.ts'
import { SimCrash } from '../../support/simulated/sim-disk.ts'
import { AppendMachine, type AppendReply } from '../workloads/append-machine.ts'
import type { Row } from '../core/tables.ts'

/**
 * One process's view of storage that outlives it. The promises of an ended process still run, and one that catches the
 * first `SimCrash` would otherwise change the files of the next process.
 */
export function ownedBy<Storage extends object>(
  storage: Storage,
  isAlive: () => boolean,
  refused: (method: string) => void,
): Storage {
  return new Proxy(storage, {
    get: (target, key) => {
      const member: unknown = Reflect.get(target, key)
      if (isAlive()) return typeof member === 'function' ? member.bind(target) : member
      refused(String(key))
      // Callers rely on an asynchronous method never throwing before it returns its promise.
      if (types.isAsyncFunction(member) && !types.isGeneratorFunction(member))
        return () => Promise.reject(new SimCrash())
      throw new SimCrash()
    },
  })
}

/** Loads the state machine from the tables. */
export function machineIn(kv: Kv): Promise<AppendMachine> {
  return machineOf(kv.scan(new Uint8Array(0), Uint8Array.of(0xff)))
}

async function machineOf(chunks: KvRows): Promise<AppendMachine> {
  const rows: Row[] = []
  for await (const some of chunks) rows.push(...some)
  return AppendMachine.fromRows(rows)
}

/** The applied index and digest of a machine loaded from these rows. */
export async function examineRows(
  chunks: KvRows,
): Promise<{ readonly index: LogIndex; readonly digest: string }> {
  return (await machineOf(chunks)).digests().applied
}

/** Patches the core to call `see` after every step. */
export function watched(raft: Raft, see: (inputs: readonly Input[], ready: Ready) => void): Raft {
  const step = raft.step.bind(raft)
  raft.step = (inputs) => {
    const ready = step(inputs)
    see(inputs, ready)
    return ready
  }
  return raft
}

/** Patches the machine to call `see` after every applied entry. */
export function watchedMachine(
  machine: AppendMachine,
  see: (index: LogIndex, data: Uint8Array, replies: readonly AppendReply[]) => void,
): AppendMachine {
  const apply = machine.apply.bind(machine)
  machine.apply = (meta, data) => {
    const replies = apply(meta, data)
    see(meta.index, data, replies)
    return replies
  }
  return machine
}
