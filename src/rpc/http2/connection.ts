/**
 * The server side of one HTTP/2 connection (RFC 9113): client-initiated streams, inbound flow control, and limits on
 * the memory and work that a client can cause. Server push and priorities are not implemented.
 */
import type { Socket } from 'node:net'
import { asBrokerError } from '../../base/health/defects.ts'
import { NumberMap } from '../../base/memory/number-map.ts'
import type { ConnectionOptions, ConnectionUser } from './connection-user.ts'
import { EndedEarly } from './ended-early.ts'
import { type FrameSink, FrameParser } from './frame-parser.ts'
import { checkFrame, flowControlError, protocolError, tooBusy, uint31 } from './frame-rules.ts'
import { HeaderBlocks, type WholeBlock } from './header-blocks.ts'
import type { HeaderList } from './header-field.ts'
import { HpackDecoder } from './hpack-decoder.ts'
import { Outbox } from './outbox.ts'
import { ConnectionError, Flag, FrameType, Http2Code, Setting, WINDOW_BYTES_DEFAULT } from './protocol.ts'
import { readInTurns } from './read-in-turns.ts'
import { CLIENT_SETTINGS, settingsAfter } from './settings.ts'
import { Stream, type StreamHost } from './stream.ts'
import { TokenBucket } from './token-bucket.ts'

/**
 * The rate limit on stream resets that a client sends or provokes (rapid reset, CVE-2023-44487 and CVE-2025-8671). The
 * burst is `streamsMax`, since a client may cancel all its calls together, plus this spare.
 */
const RESETS_SPARE = 1000
const RESETS_PER_SECOND = 100
/** The burst and rate limits on SETTINGS frames, each of which costs work for every stream. */
const SETTINGS_AT_ONCE = 100
const SETTINGS_PER_SECOND = 10
const STREAM_ID_MAX = 0x7fff_ffff
/** Its acknowledgement proves that the client has read all earlier frames. */
const DRAIN_PING = Buffer.from('draining')

export class Connection implements FrameSink, StreamHost {
  readonly #socket: Socket
  readonly #options: ConnectionOptions
  readonly #user: ConnectionUser
  readonly #parser = new FrameParser(this)
  readonly #blocks = new HeaderBlocks()
  readonly #decoder: HpackDecoder
  readonly #outbox: Outbox
  readonly #streams = new NumberMap<number, Stream>()
  readonly #endedEarly = new EndedEarly()
  readonly #resets: TokenBucket
  readonly #settingsChanges: TokenBucket
  #clientSettings = CLIENT_SETTINGS
  #sawSettings = false
  #lastStreamId = 0
  /** The stream of the current DATA frame; `undefined` if that stream is already closed. */
  #dataStream: Stream | undefined
  /** The bytes of the current DATA frame that were not delivered. At the end of the frame, this is its padding. */
  #dataLeft = 0
  #receiveWindow: number
  /** Bytes consumed but not yet returned to the client with WINDOW_UPDATE. */
  #unreturnedBytes = 0
  #draining: 'no' | 'announced' | 'acknowledged' | 'yes' = 'no'
  /** The last stream id announced in GOAWAY. */
  #lastServedId = Infinity
  #ended = false
  /** Bytes that were discarded because they arrived after the connection ended. */
  #droppedBytes = 0
  #reason: string | undefined

  /** Takes over a socket whose next bytes are the preface. */
  constructor(socket: Socket, options: ConnectionOptions, user: ConnectionUser) {
    this.#socket = socket
    this.#options = options
    this.#user = user
    this.#decoder = new HpackDecoder(options.headersBytesMax)
    this.#outbox = new Outbox(socket)
    this.#resets = new TokenBucket(options.streamsMax + RESETS_SPARE, RESETS_PER_SECOND, options.mono)
    this.#settingsChanges = new TokenBucket(SETTINGS_AT_ONCE, SETTINGS_PER_SECOND, options.mono)
    this.#receiveWindow = options.connectionWindowBytes
    this.#outbox.frames.settings([
      [Setting.maxConcurrentStreams, options.streamsMax],
      [Setting.initialWindowSize, options.streamWindowBytes],
      [Setting.maxHeaderListSize, options.headersBytesMax],
    ])
    this.#outbox.frames.windowUpdate(0, options.connectionWindowBytes - WINDOW_BYTES_DEFAULT)
    readInTurns(socket, options.turns, (chunk) => this.#read(chunk))
    socket.on('error', (error: Error) => {
      this.#reason ??= error.message
      socket.destroy()
    })
    socket.on('close', () => this.#closed())
  }

  /** Sends a PING, whose acknowledgement triggers `onActivity`. `payload` has eight bytes. */
  ping(payload: Uint8Array): void {
    if (this.#ended) return
    this.#outbox.frames.ping(payload, false)
    this.#outbox.flush()
    this.#outbox.shrink()
    this.#decoder.shrink()
  }

  /** Resets the streams that are waiting for the client and have made no progress since the previous call. */
  resetStalled(): void {
    for (const stream of this.streams()) {
      if (!stream.hasStalled()) continue
      stream.user.stalled?.()
      stream.reset(Http2Code.cancel)
    }
  }

  streams(): Iterable<Stream> {
    return this.#streams.values()
  }

  /**
   * Sends GOAWAY, and closes the connection once its streams have finished. Streams that the client opens before it
   * receives the GOAWAY are still served, so that calls in flight do not fail (RFC 9113 section 6.8).
   */
  drain(): void {
    if (this.#draining !== 'no' || this.#ended) return
    this.#draining = 'announced'
    this.#outbox.frames.goAway(STREAM_ID_MAX, Http2Code.noError, '')
    this.ping(DRAIN_PING)
  }

  /** Closes the socket immediately. */
  destroy(): void {
    this.#socket.destroy()
  }

  // The `FrameSink` implementation.

  frame(type: number, flags: number, streamId: number, payload: Buffer): void {
    this.#checkTurn(type, streamId)
    checkFrame(type, flags, streamId, payload)
    switch (type) {
      case FrameType.headers:
        this.#block(this.#blocks.begin(flags, streamId, payload))
        return
      case FrameType.continuation:
        this.#block(this.#blocks.continue(flags, payload))
        return
      case FrameType.settings:
        if ((flags & Flag.ack) === 0) this.#settings(payload)
        return
      case FrameType.ping:
        if ((flags & Flag.ack) === 0) this.#outbox.frames.ping(payload, true)
        else if (DRAIN_PING.equals(payload)) this.#onDrainPingAck()
        return
      case FrameType.windowUpdate:
        this.#windowUpdate(streamId, payload)
        return
      case FrameType.resetStream:
        this.#resetStream(streamId)
        return
      case FrameType.priority:
        if (payload.length !== 5) this.#fault(streamId, Http2Code.frameSizeError)
        else if (uint31(payload) === streamId) this.#fault(streamId, Http2Code.protocolError)
        return
      case FrameType.pushPromise:
        return protocolError('a client does not push')
      default:
      // GOAWAY needs no response, and frames of an unknown type are ignored (RFC 9113 section 4.1).
    }
  }

  dataBegins(streamId: number, length: number): void {
    this.#checkTurn(FrameType.data, streamId)
    this.#receiveWindow -= length
    if (this.#receiveWindow < 0) flowControlError('more bytes than the window of the connection')
    this.#dataLeft = length
    this.#dataStream = undefined
    const stream = this.#known(streamId)
    if (stream === undefined) {
      if (!this.#endedEarly.has(streamId)) this.#fault(streamId, Http2Code.streamClosed)
    } else if (stream.inputEnded) this.#fault(streamId, Http2Code.streamClosed)
    else if ((stream.receiveWindow -= length) < 0) this.#fault(streamId, Http2Code.flowControlError)
    else this.#dataStream = stream
  }

  data(chunk: Buffer): void {
    if (this.#dataStream === undefined) return
    this.#dataLeft -= chunk.length
    this.#dataStream.received(chunk)
  }

  dataEnds(endsStream: boolean): void {
    const stream = this.#dataStream
    this.#dataStream = undefined
    // Padding and discarded bytes count toward flow control too.
    if (this.#dataLeft > 0) this.#replenishWindow(this.#dataLeft)
    if (stream === undefined) return
    if (this.#dataLeft > 0) this.#replenishStreamWindow(stream, this.#dataLeft)
    if (endsStream) stream.receivedEnd()
  }

  // The `StreamHost` implementation.

  trySend(stream: Stream, bytes: Uint8Array, prefix: Uint8Array): boolean {
    return !this.#ended && this.#outbox.trySend(stream, bytes, prefix)
  }

  wantsToSend(stream: Stream): void {
    if (!this.#ended) this.#outbox.enqueue(stream)
  }

  sendHeaders(stream: Stream, block: Uint8Array, endsStream: boolean): void {
    this.#outbox.frames.headers(stream.id, block, endsStream)
  }

  sendEnd(stream: Stream): void {
    this.#outbox.frames.data(stream.id, new Uint8Array(0), true)
  }

  sendReset(stream: Stream, code: Http2Code): void {
    this.#outbox.frames.resetStream(stream.id, code)
  }

  consumed(stream: Stream, bytes: number): void {
    this.#replenishWindow(bytes)
    this.#replenishStreamWindow(stream, bytes)
  }

  closeIfBlocked(stream: Stream): void {
    if (stream.queued && this.#socket.writableNeedDrain) this.destroy()
  }

  forget(stream: Stream, heldBytes: number): void {
    this.#streams.take(stream.id)
    if (stream.queued) this.#outbox.remove(stream)
    if (!stream.inputEnded) this.#endedEarly.add(stream.id)
    if (heldBytes > 0) this.#replenishWindow(heldBytes)
    this.#endIfDrained()
  }

  #read(chunk: Buffer): void {
    if (this.#ended) {
      this.#drop(chunk.length)
      return
    }
    this.#user.onActivity()
    try {
      this.#parser.push(chunk)
    } catch (error) {
      if (error instanceof ConnectionError) this.#fail(error.code, error.message)
      else this.#fail(Http2Code.internalError, asBrokerError(error).message)
    }
  }

  /** SETTINGS must come first, and no other frame may interrupt a header block. */
  #checkTurn(type: number, streamId: number): void {
    if (!this.#sawSettings && type !== FrameType.settings) protocolError('SETTINGS come first')
    const open = this.#blocks.openStreamId
    if (open === undefined || (type === FrameType.continuation && streamId === open)) return
    protocolError('a header block is not complete')
  }

  /** Every block is decoded, because it may update the connection's HPACK table. */
  #block(block: WholeBlock | undefined): void {
    if (block === undefined) return
    const { streamId, endsStream } = block
    const headers = this.#decoder.decode(block.bytes)
    if (streamId % 2 === 0) protocolError('a client opens odd streams')
    if (streamId <= this.#lastStreamId) {
      this.#trailers(streamId, endsStream, headers)
      return
    }
    this.#lastStreamId = streamId
    if (block.dependsOnItself || headers.requestFault() !== undefined) {
      this.#refuse(block, Http2Code.protocolError)
    } else if (this.#draining === 'yes' || this.#streams.size >= this.#options.streamsMax) {
      this.#refuse(block, Http2Code.refusedStream)
    } else {
      const { windowBytes } = this.#clientSettings
      const stream = new Stream(streamId, this, windowBytes, this.#options.streamWindowBytes)
      this.#streams.set(streamId, stream)
      // Set before the call begins, so that a request without a body never receives RST_STREAM.
      if (endsStream) stream.inputEnded = true
      this.#user.request(stream, headers)
    }
  }

  #refuse({ streamId, endsStream }: WholeBlock, code: Http2Code): void {
    this.#outbox.frames.resetStream(streamId, code)
    if (!endsStream) this.#endedEarly.add(streamId)
  }

  #trailers(streamId: number, endsStream: boolean, headers: HeaderList): void {
    const stream = this.#streams.get(streamId)
    if (stream === undefined) {
      if (this.#endedEarly.has(streamId)) return
      throw new ConnectionError(Http2Code.streamClosed, 'HEADERS of a stream that is over')
    }
    if (stream.inputEnded) this.#fault(streamId, Http2Code.streamClosed)
    else if (!endsStream || !headers.areTrailers) this.#fault(streamId, Http2Code.protocolError)
    else stream.receivedEnd()
  }

  #settings(payload: Buffer): void {
    if (!this.#settingsChanges.take()) tooBusy('settings change too often')
    const before = this.#clientSettings
    this.#clientSettings = settingsAfter(before, payload)
    if (this.#clientSettings.setsTableSize) this.#outbox.frames.tableChanged()
    // The acknowledgement must precede any frame that only the new settings allow.
    this.#outbox.frames.settingsAck()
    const change = this.#clientSettings.windowBytes - before.windowBytes
    if (change !== 0) {
      for (const stream of this.#streams.values()) {
        if (!stream.widen(change)) flowControlError('a window is too large')
      }
    }
    if (this.#sawSettings) return
    this.#sawSettings = true
    this.#user.ready()
  }

  #windowUpdate(streamId: number, payload: Buffer): void {
    const bytes = uint31(payload)
    if (streamId === 0) {
      if (bytes === 0) protocolError('a window that grows by nothing')
      if (!this.#outbox.widen(bytes)) flowControlError('the window of the connection is too large')
      return
    }
    const stream = this.#known(streamId)
    if (stream === undefined) return
    if (bytes === 0) this.#fault(streamId, Http2Code.protocolError)
    else if (!stream.widen(bytes)) this.#fault(streamId, Http2Code.flowControlError)
  }

  #resetStream(streamId: number): void {
    const stream = this.#known(streamId)
    if (stream === undefined) return
    this.#countReset()
    stream.receivedReset()
  }

  /** Returns `undefined` for a closed stream. Throws for a stream that was never opened. */
  #known(streamId: number): Stream | undefined {
    const opened = streamId % 2 === 1 && streamId <= this.#lastStreamId
    if (!opened) protocolError('a frame of a stream that is not open')
    return this.#streams.get(streamId)
  }

  /** Handles a stream error, whether or not the stream is open. */
  #fault(streamId: number, code: Http2Code): void {
    const stream = this.#streams.get(streamId)
    if (stream === undefined) {
      this.#outbox.frames.resetStream(streamId, code)
      return
    }
    this.#countReset()
    stream.reset(code)
  }

  #countReset(): void {
    if (!this.#resets.take()) tooBusy('too many streams are opened and reset')
  }

  #replenishWindow(bytes: number): void {
    this.#unreturnedBytes += bytes
    if (this.#unreturnedBytes < this.#options.connectionWindowBytes / 2 || this.#ended) return
    this.#outbox.frames.windowUpdate(0, this.#unreturnedBytes)
    this.#receiveWindow += this.#unreturnedBytes
    this.#unreturnedBytes = 0
  }

  #replenishStreamWindow(stream: Stream, bytes: number): void {
    stream.owed += bytes
    if (stream.owed < this.#options.streamWindowBytes / 2 || stream.closed || stream.inputEnded) return
    this.#outbox.frames.windowUpdate(stream.id, stream.owed)
    stream.receiveWindow += stream.owed
    stream.owed = 0
  }

  #fail(code: Http2Code, reason: string): void {
    this.#reason = reason
    this.#goAway(code, reason)
    this.#end()
    for (const stream of this.#streams.values()) stream.close()
  }

  /** The announced last stream id must never increase: the client may have retried later streams elsewhere. */
  #goAway(code: Http2Code, reason: string): void {
    this.#lastServedId = Math.min(this.#lastServedId, this.#lastStreamId)
    this.#outbox.frames.goAway(this.#lastServedId, code, reason)
  }

  /** Queued requests may follow the client's first PING acknowledgement, so the final GOAWAY waits for a second one. */
  #onDrainPingAck(): void {
    if (this.#draining === 'announced') {
      this.#draining = 'acknowledged'
      this.ping(DRAIN_PING)
    } else if (this.#draining === 'acknowledged') {
      this.#draining = 'yes'
      this.#goAway(Http2Code.noError, '')
      this.#endIfDrained()
    }
  }

  #endIfDrained(): void {
    if (this.#draining === 'yes' && !this.#ended && this.#streams.size === 0) this.#end()
  }

  /**
   * Flushes the output and half-closes the socket; the client closes it after reading everything. A full close while
   * the client is still sending could discard the last responses.
   */
  #end(): void {
    this.#ended = true
    this.#parser.stop()
    this.#outbox.end()
  }

  /** A client that sends more than one window after the end is not going to close, so its socket is destroyed. */
  #drop(bytes: number): void {
    this.#droppedBytes += bytes
    if (this.#droppedBytes > this.#options.connectionWindowBytes) this.#socket.destroy()
  }

  #closed(): void {
    this.#ended = true
    this.#parser.stop()
    for (const stream of this.#streams.values()) stream.close()
    this.#user.closed(this.#reason)
  }
}
