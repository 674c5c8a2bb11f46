/** Checks the promises of snapshots, trims and updates against what a reader finds after each committed call. */
import { isDeepStrictEqual } from 'node:util'
import { assert } from '../../../../src/base/assert.ts'
import {
  LEDGER_SNAPSHOT_HOLD_MS,
  LEDGER_SNAPSHOT_HOLD_MS_MAX,
  LEDGER_UPLOAD_IDLE_MS,
} from '../../../../src/base/limits.ts'
import type {
  DiscardSnapshot,
  LedgerReply,
  Retention,
  SaveSnapshot,
  TrimLedger,
  UpdateLedger,
} from '../../../../src/broker/machine/ledger/commands.ts'
import type { LedgerView } from '../../../../src/broker/machine/ledger/view.ts'
import type { LedgerObserver } from './ledger-observer.ts'
import { contentOf, type SnapshotCall } from './ledger-snapshot-client.ts'
import type { LogTime } from '../log-times.ts'

/** An acknowledged snapshot. Times are in time with a leader. */
interface Saved {
  readonly index: number
  readonly uploadId: string
  /** In log time. */
  readonly savedAtMs: number
  loadedAt: number
  replacedAt: number
}

interface Model {
  readonly id: number
  readonly name: string
  readonly createdAtMs: number
  retention: Retention
  /** Every entry ever appended. The first has index 1. */
  readonly entries: { readonly text: string; readonly stampMs: number }[]
  /** The entries before this index may be gone. */
  released: number
  /** The newest snapshot is last. */
  saved: Saved[]
  /** By upload id, when a chunk was last acknowledged. */
  readonly chunkTimes: Map<string, number>
}

export class SnapshotOracle {
  readonly counts = {
    ledgerEntries: 0,
    snapshots: 0,
    trimsStoppedByReader: 0,
    snapshotsReleased: 0,
    snapshotsDiscarded: 0,
    uploadsAborted: 0,
    trimsOfDeletedLedger: 0,
    updatesThatDelete: 0,
    updatesRefused: 0,
  }
  readonly #observer: LedgerObserver
  readonly #models = new Map<string, Model>()
  #now = 0
  #timeWithLeader = 0

  constructor(observer: LedgerObserver) {
    this.#observer = observer
  }

  /** The observer has applied the call. */
  observe(call: SnapshotCall, reply: LedgerReply, { now, pausedMs }: LogTime): void {
    this.#now = now
    this.#timeWithLeader = now - pausedMs
    for (const model of this.#models.values()) this.#release(model)
    if (call.type === 'createLedger' && reply.type === 'created' && !this.#models.has(call.name)) {
      const { name, retention } = call
      this.#models.set(name, {
        id: reply.ledgerId,
        name,
        createdAtMs: now,
        retention,
        entries: [],
        released: 1,
        saved: [],
        chunkTimes: new Map(),
      })
    }
    if (call.type === 'deleteLedger') this.#models.delete(call.name)
    for (const model of this.#models.values()) {
      if ('name' in call ? call.name === model.name : !('ledgerId' in call) || call.ledgerId === model.id)
        this.#called(model, call, reply)
    }
    this.check()
  }

  /** Reads everything that is promised. */
  check(): void {
    const observer = this.#observer
    assert([...observer.ledgers.ledgers()].length === this.#models.size, 'only created ledgers are listed')
    for (const model of this.#models.values()) {
      const { name, saved, entries, released } = model
      const ledger = this.#ledgerOf(model)
      assert(isDeepStrictEqual(ledger.retention, model.retention), 'only an accepted update changes limits', {
        name,
      })
      assert(ledger.snapshot?.index === saved.at(-1)?.index, 'the newest acknowledged snapshot is visible', {
        name,
      })
      for (const { index, uploadId } of saved) {
        const found = ledger.snapshots.find((one) => one.index === index)
        assert(found !== undefined, 'a snapshot stays while it is loaded', { name, index })
        const data = observer.texts(found.chunks).join('')
        assert(data === contentOf(uploadId).toString(), 'a visible snapshot is whole', { uploadId, data })
        assert(ledger.firstIndex <= index + 1, 'no gap follows a snapshot', { name, index })
      }
      assert(ledger.firstIndex <= released, 'only a trim or a limit deletes entries', { name, released })
      const expected = entries.slice(ledger.firstIndex - 1).map(({ text }) => text)
      assert(isDeepStrictEqual(observer.texts(ledger), expected), 'entries keep their bytes', { name })
    }
  }

  #called(model: Model, call: SnapshotCall, reply: LedgerReply): void {
    if (call.type === 'append' && reply.type === 'appended') {
      this.counts.ledgerEntries += call.texts.length
      model.entries.push(...call.texts.map((text) => ({ text, stampMs: this.#now })))
      assert(this.#ledgerOf(model).entries <= model.retention.entriesMax, 'a full ledger does not grow')
    } else if (call.type === 'saveSnapshot' && reply.type === 'done') this.#saved(model, call)
    else if (call.type === 'trimLedger') this.#trimmed(model, call, reply)
    else if (call.type === 'updateLedger') this.#updated(model, call, reply)
    else if (call.type === 'discardSnapshot') this.#discarded(model, call, reply)
    else if (call.type === 'abortSnapshot') this.#aborted(model, call.uploadId)
    else if (call.type === 'expireLedgers') this.#swept(model)
    else if (call.type === 'holdSnapshot') {
      const loaded = model.saved.findLast(({ index }) => call.index === 0 || call.index === index)
      assert((reply.type === 'held') === (loaded !== undefined), 'exactly the kept snapshots load', { call })
      if (loaded !== undefined) loaded.loadedAt = this.#timeWithLeader
    }
    this.#release(model)
  }

  #saved({ saved, chunkTimes, entries }: Model, { uploadId, index, checksum }: SaveSnapshot): void {
    chunkTimes.set(uploadId, this.#timeWithLeader)
    if (checksum === undefined || saved.some((one) => one.uploadId === uploadId)) return
    const replaced = saved.at(-1)
    assert(index > (replaced?.index ?? 0) && index <= entries.length, 'snapshots advance within the ledger', {
      index,
    })
    if (replaced !== undefined) replaced.replacedAt = this.#timeWithLeader
    saved.push({ index, uploadId, savedAtMs: this.#now, loadedAt: -Infinity, replacedAt: Infinity })
    this.counts.snapshots++
  }

  #discarded(model: Model, { index, savedAtMs, allowLoss }: DiscardSnapshot, reply: LedgerReply): void {
    const newest = model.saved.at(-1)
    const isNamed = newest?.index === index && newest.savedAtMs === savedAtMs
    const isAllowed = isNamed && (allowLoss || this.#ledgerOf(model).firstIndex === 1)
    assert(
      (reply.type === 'done') === (isAllowed || newest === undefined),
      'only the named snapshot is discarded, and a needed one only on request',
      { reply },
    )
    if (!isAllowed) return
    model.saved = []
    this.counts.snapshotsDiscarded++
  }

  #aborted(model: Model, uploadId: string): void {
    const isLeft = this.#ledgerOf(model).uploads.some((one) => one.uploadId === uploadId)
    assert(!isLeft, 'an aborted upload is freed at once', { uploadId })
    const isSaved = model.saved.some((one) => one.uploadId === uploadId)
    if (model.chunkTimes.delete(uploadId) && !isSaved) this.counts.uploadsAborted++
  }

  #trimmed(model: Model, { firstIndex, discardSnapshot, createdAtMs }: TrimLedger, reply: LedgerReply): void {
    if (createdAtMs && createdAtMs !== model.createdAtMs) {
      const isMissing = reply.type === 'refused' && reply.code === 'LEDGER_NOT_FOUND'
      assert(isMissing, 'a trim of a deleted ledger does not reach its successor', { reply })
      this.counts.trimsOfDeletedLedger++
      return
    }
    const passesSnapshot = firstIndex > (model.saved.at(-1)?.index ?? Infinity) + 1
    const isAllowed = firstIndex <= model.entries.length + 1 && (!passesSnapshot || discardSnapshot === true)
    assert((reply.type === 'trimmed') === isAllowed, 'a trim passes a snapshot only on request', { reply })
    if (reply.type !== 'trimmed') return
    if (passesSnapshot) model.saved = []
    const reachable = Math.min(firstIndex, (model.saved[0]?.index ?? Infinity) + 1)
    assert(reply.firstIndex === this.#ledgerOf(model).firstIndex, 'a trim reports the first index')
    assert(reply.firstIndex >= reachable, 'only a reader stops a trim', { reply, reachable })
    model.released = Math.max(model.released, reachable)
    if (reachable < firstIndex) this.counts.trimsStoppedByReader++
  }

  #updated(model: Model, { limits, dryRun, firstIndexMax }: UpdateLedger, reply: LedgerReply): void {
    const { firstIndex } = this.#ledgerOf(model)
    const allowed = Math.max(model.released, firstIndexMax)
    assert(firstIndex <= allowed, 'an update deletes no more than it showed', { firstIndex, allowed })
    if (reply.type === 'refused') this.counts.updatesRefused++
    if (reply.type !== 'updated' || dryRun) return
    assert(firstIndex <= reply.firstIndex, 'an update reports what it deletes', { firstIndex, reply })
    model.retention = { ...model.retention, ...limits } as Retention
    if (reply.deletedEntries > 0) this.counts.updatesThatDelete++
  }

  #swept(model: Model): void {
    const { snapshots, uploads } = this.#ledgerOf(model)
    assert(snapshots.length === model.saved.length, 'a replaced snapshot without readers is freed')
    for (const { uploadId } of uploads) {
      const idleMs = this.#timeWithLeader - (model.chunkTimes.get(uploadId) ?? -Infinity)
      assert(idleMs < LEDGER_UPLOAD_IDLE_MS, 'an abandoned upload is freed', { uploadId })
    }
  }

  /** Ends the promises that time and the limits have ended. */
  #release(model: Model): void {
    model.saved = model.saved.filter(({ loadedAt, replacedAt }) => {
      const until = Math.min(loadedAt + LEDGER_SNAPSHOT_HOLD_MS, replacedAt + LEDGER_SNAPSHOT_HOLD_MS_MAX)
      const isKept = replacedAt === Infinity || this.#timeWithLeader < until
      if (!isKept && until > replacedAt) this.counts.snapshotsReleased++
      return isKept
    })
    const { entriesMax, bytesMax, ageMsMax, dropOldest } = model.retention
    const rest = model.entries.slice(model.released - 1)
    let laterBytes = rest.reduce((sum, { text }) => sum + text.length, 0)
    for (const [at, { text, stampMs }] of rest.entries()) {
      laterBytes -= text.length
      const isExcess = dropOldest && (rest.length - at > entriesMax || laterBytes >= bytesMax)
      if (!isExcess && (ageMsMax === 0 || stampMs + ageMsMax > this.#now)) return
      model.released++
    }
  }

  #ledgerOf({ name }: Model): LedgerView {
    const ledger = this.#observer.ledgers.ledger(name)
    assert(ledger !== undefined, 'a created ledger exists', { name })
    return ledger
  }
}
