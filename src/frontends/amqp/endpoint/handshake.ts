/** The protocol headers and the SASL exchange, which precede `open` (AMQP 1.0, sections 2.2 and 5.3). */
import { assert } from '../../../base/assert.ts'
import type { Output } from '../../../core/holder/output.ts'
import { decodeSasl } from '../codec/decode.ts'
import { encodeSasl } from '../codec/encode.ts'
import { type FrameReader, PROTOCOL_HEADER } from '../codec/frame-reader.ts'
import { ProtocolFault, SASL_CODE } from '../codec/performatives.ts'
import { CONDITION, faultOf, faultOfError } from './faults.ts'
import type { Authentication, Fault, Permissions, SaslStep } from './ports.ts'

/** The largest frame of the SASL exchange, which precedes authentication. */
export const SASL_FRAME_BYTES_MAX = 8 * 1024

export interface HandshakeOptions {
  readonly authenticate: () => Authentication
  readonly output: Output
  /** Called when an authentication step has ended, so that the connection can read again. */
  readonly resumed: () => void
  readonly failed: (fault: Fault) => void
}

export class Handshake {
  /** Set once the client is authenticated. */
  permissions: Permissions | undefined
  readonly #options: HandshakeOptions
  #authentication: Authentication | undefined
  /** The input that the handshake awaits; `step` while the server checks the client's last SASL frame. */
  #state: 'header' | 'saslInit' | 'saslResponse' | 'step' | 'amqpHeader' | 'done' = 'header'
  #isClosed = false

  constructor(options: HandshakeOptions) {
    this.#options = options
  }

  get isBusy(): boolean {
    return this.#state === 'step'
  }

  /** Both peers have sent the AMQP header. */
  get isDone(): boolean {
    return this.#state === 'done'
  }

  /** Handles the next header or frame. False if it has not arrived. */
  read(frames: FrameReader): boolean {
    assert(!this.isBusy, 'a SASL step ends before the next frame is read')
    if (this.#state === 'header' || this.#state === 'amqpHeader') {
      const header = frames.header()
      if (header !== undefined) this.#header(header)
      return header !== undefined
    }
    const frame = frames.next(SASL_FRAME_BYTES_MAX)
    if (frame === undefined) return false
    const body = frame.isSasl ? decodeSasl(frame.body) : undefined
    if (body?.type === 'saslInit' && this.#state === 'saslInit')
      void this.#await(this.#exchange.start(body.mechanism, body.initialResponse), (step) =>
        this.#answer(step),
      )
    else if (body?.type === 'saslResponse' && this.#state === 'saslResponse')
      void this.#await(this.#exchange.next(body.response), (step) => this.#answer(step))
    else throw new ProtocolFault(CONDITION.framing, 'unexpected frame in the SASL exchange')
    return true
  }

  close(): void {
    this.#isClosed = true
    this.permissions?.close()
  }

  get #exchange(): Authentication {
    return (this.#authentication ??= this.#options.authenticate())
  }

  /** A header that is refused is answered with the one that the server expects. */
  #header(header: 'amqp' | 'sasl' | 'unsupported'): void {
    const { output } = this.#options
    const isFirst = this.#state === 'header'
    if (isFirst && header === 'amqp') {
      void this.#await(this.#exchange.start('ANONYMOUS', undefined), (step) => this.#skipSasl(step))
      return
    }
    const expected = isFirst ? 'sasl' : 'amqp'
    output.answer(PROTOCOL_HEADER[expected])
    if (header !== expected)
      throw new ProtocolFault(CONDITION.framing, 'expected an AMQP 1.0 protocol header')
    assert(isFirst || this.permissions !== undefined, 'only an authenticated client completes the handshake')
    this.#state = isFirst ? 'saslInit' : 'done'
    if (isFirst) output.answer(encodeSasl({ type: 'saslMechanisms', mechanisms: this.#exchange.mechanisms }))
  }

  async #await(pending: Promise<SaslStep>, handle: (step: SaslStep) => void): Promise<void> {
    const { resumed, failed } = this.#options
    this.#state = 'step'
    try {
      const step = await pending
      if (step.type === 'passed') this.permissions = step.permissions
      if (this.#isClosed) return this.close()
      handle(step)
      resumed()
    } catch (error) {
      failed(faultOfError(error))
    }
  }

  #skipSasl(step: SaslStep): void {
    const { output, failed } = this.#options
    output.answer(step.type === 'passed' ? PROTOCOL_HEADER.amqp : PROTOCOL_HEADER.sasl)
    if (step.type === 'passed') this.#state = 'done'
    else
      failed(faultOf(CONDITION.unauthorized, step.type === 'failed' ? step.text : 'the client must use SASL'))
  }

  #answer(step: SaslStep): void {
    const { output, failed } = this.#options
    if (step.type === 'challenge') {
      this.#state = 'saslResponse'
      output.answer(encodeSasl({ type: 'saslChallenge', challenge: step.data }))
    } else if (step.type === 'passed') {
      this.#state = 'amqpHeader'
      output.answer(encodeSasl({ type: 'saslOutcome', code: SASL_CODE.ok, additionalData: step.data }))
    } else {
      const code = step.isTransient ? SASL_CODE.sysTemporary : SASL_CODE.auth
      output.answer(encodeSasl({ type: 'saslOutcome', code }))
      failed(faultOf(CONDITION.unauthorized, step.text))
    }
  }
}
