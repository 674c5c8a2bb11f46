/** Bugs of the log service: recovery, repair, the lanes, proposals and the way of frames. */
import { mutantsOf } from './mutant.ts'

export const SERVICE_MUTANTS = [
  ...mutantsOf('dledger/log/log-recovery.ts', 'node', [
    [
      'cuts what was durable as a torn tail',
      'if (this.#index.end < mark.position) return',
      'if (this.#index.end < 0) return',
    ],
    ['cuts a segment that another one follows', 'segment < this.#files.count - 1', 'segment < 0'],
    ['cuts more than one write', 'behind > shape.writeBytesMax', 'behind < 0'],
    [
      'takes a log that ends below its mark',
      'end < mark.position || lastIndex < committedIndex',
      'lastIndex < committedIndex',
    ],
    [
      'takes a log that lacks what was applied',
      'end < mark.position || lastIndex < committedIndex',
      'end < mark.position',
    ],
    [
      'takes what only looks written for durable',
      'await writeAgain(this.#files, mark.position, this.#index.end, shape.segmentBytes)',
      '',
    ],
    ['leaves a torn tail on the disk', 'await this.#files.truncate(this.#index.end)', ''],
    ['cuts a tail and forgets that it may have been durable', 'await doubt.raise(term)', ''],
  ]),
  ...mutantsOf('dledger/log/log-scan.ts', null, [
    [
      'does not see that a segment is missing',
      'if (left <= 0) return undefined',
      'if (left <= 0 || this.#files.at(next) === undefined) return undefined',
    ],
    [
      'gives a bad sector up with all around it',
      'Math.max(SMALL_BYTES, needed)',
      'Math.max(SCAN_BYTES, needed)',
    ],
  ]),
  ...mutantsOf('dledger/repair/gap-repair.ts', 'node', [
    [
      'takes uncommitted records of a peer for right',
      'records.filter((record) => record.index <= commitIndex)',
      'records.filter((record) => record.index > 0)',
    ],
    ['does not compare a repair with what follows it', '&& parsed.header.chain === record.headerCrc', ''],
    ['cuts its log for what a peer has not committed', 'isRight || first <= fetched.commitIndex', 'true'],
  ]),
  ...mutantsOf('dledger/repair/record-repair.ts', null, [
    [
      'repairs with another record',
      "check.type === 'ok' && check.header.headerCrc === location.headerCrc",
      "check.type !== 'torn'",
    ],
    ['repairs what may be cut meanwhile', 'this.#isGone(location) || bytes.byteLength', 'bytes.byteLength'],
    [
      'does not read again what it repaired',
      'return (await this.#damageOf(location)) === undefined',
      'return true',
    ],
  ]),
  ...mutantsOf('dledger/repair/repair-server.ts', null, [
    ['gives a peer what is not durable here', 'first > durableIndex)', 'first > log.index.lastIndex)'],
  ]),
  ...mutantsOf('dledger/log/log-store.ts', 'node', [
    ['adopts records of another history', 'record.chain !== chain ||', ''],
    [
      'reads from the disk what is cut already',
      'for (const cut of this.#cuts) end = Math.min(end, cut.position)',
      '',
    ],
    [
      'drops from memory what the disk does not hold',
      'this.#cache.shrink(this.#safeEnd())',
      'this.#cache.shrink(this.#index.end)',
    ],
    ['keeps old records in memory over a cut', 'this.#reader.noteCut(truncateFrom)', ''],
    [
      'swallows a failed write',
      "throw this.#failStop.fail('a write', error)",
      "this.#failStop.fail('a write', error)",
    ],
    ['leaves the mark where it was after recovery', 'await mark.set(index.end)', ''],
  ]),
  ...mutantsOf('base/memory/buffer-pool.ts', null, [
    ['writes over what somebody holds', 'if (holders === 1) this.#keep(buffer)', 'this.#keep(buffer)'],
  ]),
  ...mutantsOf('dledger/log/log-bytes.ts', null, [
    [
      'hands on memory that is used again',
      'smallCopy(await this.#load(position, size))',
      'this.#load(position, size)',
    ],
  ]),
  ...mutantsOf('dledger/log/log-reader.ts', null, [
    [
      'hands on records that are whole but not the ones that were written',
      '&& check.header.headerCrc === wanted.headerCrc',
      '',
    ],
    [
      'keeps a record that was cut while it was read',
      'if (this.#cutCount === cutsBefore) this.#cache.put(location.index, record)',
      'this.#cache.put(location.index, record)',
    ],
  ]),
  ...mutantsOf('dledger/log/cache/tail-cache.ts', 'node', [
    ['never forgets', 'while (this.#bytes > bytesMax)', 'while (this.#bytes < 0)'],
  ]),
  ...mutantsOf('dledger/log/fail-stop.ts', null, [
    ['forgets that its disk failed', 'this.#failure = error', ''],
  ]),
  ...mutantsOf('dledger/replication/write-lane.ts', 'node', [
    ['goes on writing after a failure', 'this.#failed = true', '', 2],
    ['confirms a write before it is done', 'await this.#target.writeLog', 'void this.#target.writeLog'],
    [
      'saves the first of several terms',
      'write.hardState ?? this.#hardState',
      'this.#hardState ?? write.hardState',
    ],
  ]),
  ...mutantsOf('dledger/replication/apply-lane.ts', 'node', [
    [
      'applies beside a read that is under way',
      'if (!this.#waiting && this.#machine.appliedIndex < index)',
      'if (this.#machine.appliedIndex < index)',
    ],
    [
      'never gives the loop back',
      'if (index < this.#target && this.#clock.mono() > end)',
      'if (this.#clock.mono() < 0)',
    ],
  ]),
  ...mutantsOf('dledger/tables/table-store.ts', 'node', [
    [
      'writes rows and applied index apart',
      'await this.#kv.batch(rows)',
      'for (const row of rows) await this.#kv.batch([row])',
      57,
    ],
    ['reads a row below one on its way', 'if (changedMeanwhile !== undefined) return changedMeanwhile', ''],
  ]),
  ...mutantsOf('dledger/replication/proposals.ts', 'node', [
    [
      'says that nothing happened to what may still commit',
      "'leadership was lost before the entry committed', 'unknown'",
      "'leadership was lost before the entry committed', 'none'",
      29,
    ],
    ['answers a caller with the reply of another entry', 'if (entry.term !== term)', 'if (entry.term < 0)'],
    ['does not count what waits in the log', 'this.#appendedBytes += bytesOf(batch.callers)', ''],
  ]),
  ...mutantsOf('dledger/replication/batch-pacer.ts', null, [
    [
      'takes any number of bytes without a majority',
      'before + bytes <= UNCOMMITTED_BYTES_MAX',
      'before >= 0',
      33,
    ],
  ]),
  ...mutantsOf('dledger/server.ts', null, [
    ['serves before older terms are applied', '&& applied >= this.#serveFrom', ''],
    [
      'goes on as a leader that it was',
      "wasLeader && (change.role !== 'leader' || !sameTerm)",
      'wasLeader && !sameTerm',
    ],
  ]),
  ...mutantsOf('dledger/replication/incoming.ts', null, [
    ['takes an append with records missing', 'if (accepted.records.length !== count)', 'if (count < 0)'],
  ]),
  ...mutantsOf('dledger/tables/floor-keeper.ts', null, [
    ['removes segments before the tables are on the disk', 'await tables.flushDurably()', '', 45],
  ]),
  ...mutantsOf('dledger/log/files/segment-index.ts', null, [
    ['skips the checksum of the index of a segment', '!== crc) return undefined', '< 0) return undefined'],
  ]),
  ...mutantsOf('dledger/replication/peer-sender.ts', null, [
    [
      'says nothing of an append that it could not read',
      "this.#input({ type: 'unreachable', peer: to })",
      '',
      31,
    ],
    [
      'lets messages overtake an append that is being read',
      'if (behind === undefined) this.#sendNow(to, message)',
      'if (behind === undefined || to > 0) this.#sendNow(to, message)',
    ],
  ]),
  ...mutantsOf('dledger/peers/greeting-codec.ts', null, [
    [
      'lets a member of another cluster in',
      'if (hello.clusterId !== rules.clusterId)',
      'if (hello.clusterId === null)',
      35,
    ],
  ]),
  ...mutantsOf('dledger/peers/frame-codec.ts', null, [
    [
      'hands on a frame that was changed on its way',
      'if (crc32(covered) !== this.#bodyCrc)',
      'if (crc32(covered) < 0)',
    ],
    [
      'takes the frames of any link',
      'this.#link !== null && this.#frameLink !== this.#link',
      'this.#frameLink < 0',
    ],
    ['begins a message with the rest of another', 'this.#bodyFill = 0\n    return', 'return', 59],
  ]),
]
