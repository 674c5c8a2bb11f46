/**
 * Sets SO_LINGER to 0 on connections, so that the kernel resets them if this process dies. Java clients before 5.1.3
 * ignore a FIN: their waiting pulls would run into a timeout of 30 s.
 *
 * Node sets that option only while it closes a descriptor. The option belongs to the socket, however, so closing a
 * duplicate sets it and leaves the connection open. Node has no `dup` either: the process gets the duplicate by passing
 * the descriptor to itself over a Unix socket, with the bindings that `child_process` uses.
 *
 * Those bindings are deprecated. A child process could do the same with public interfaces, but would cost a process
 * start for each batch of connections. The option is not set on the listener, because gRPC may share that port and a
 * reset discards unsent output.
 */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer, Socket, type SocketConstructorOpts } from 'node:net'
import { messageOf } from '../../../base/errors.ts'
import type { Logger } from '../../../base/ports.ts'

interface TcpHandle {
  readonly fd: number
  /** Sets SO_LINGER to 0 and closes the descriptor. Returns an error number, and closes nothing, if that fails. */
  reset(): number
  close(): void
}

interface IpcPipe {
  /** The descriptor that came with the last read. */
  pendingHandle?: TcpHandle | undefined
  open(fd: number): number
  writeUtf8String(request: object, text: string, handle: TcpHandle): number
}

interface Bindings {
  binding(name: 'pipe_wrap'): { Pipe: new (type: number) => IpcPipe; constants: { IPC: number } }
  binding(name: 'stream_wrap'): { WriteWrap: new () => object }
}

/** Opened for the first connection, and kept for the life of the process. */
let channel: Promise<DescriptorChannel | undefined> | undefined

/**
 * Makes every close of the TCP socket a reset, which discards unsent output. An orderly close must therefore call
 * `end` and wait for the peer to close. Never rejects: if Node lacks the means, that is logged once.
 */
export async function resetOnClose(socket: Socket, logger: Logger): Promise<void> {
  channel ??= DescriptorChannel.open().catch((error: unknown) => {
    logger.warn({ error: messageOf(error) }, 'classic connections will not be reset if this member dies')
    return undefined
  })
  const duplicate = await (await channel)?.duplicate(socket)
  if (duplicate !== undefined && duplicate.reset() !== 0) duplicate.close()
}

class DescriptorChannel {
  readonly #send: (handle: TcpHandle) => boolean
  /** Keeps the sockets from being collected, which would close their descriptors. */
  readonly sockets: Socket[] = []
  #last: Promise<TcpHandle | undefined> = Promise.resolve(undefined)
  #received: (duplicate: TcpHandle | undefined) => void = () => undefined

  private constructor(send: (handle: TcpHandle) => boolean) {
    this.#send = send
  }

  /** The sender connects, so descriptors cannot reach another process that connects to the listener first. */
  static async open(): Promise<DescriptorChannel> {
    const node = process as unknown as Bindings
    const { Pipe, constants } = node.binding('pipe_wrap')
    const { WriteWrap } = node.binding('stream_wrap')
    const [sender, receiver] = [new Pipe(constants.IPC), new Pipe(constants.IPC)]
    const opened = new DescriptorChannel(
      (handle) =>
        sender.writeUtf8String(
          Object.assign(new WriteWrap(), { oncomplete: () => undefined }),
          '.',
          handle,
        ) === 0,
    )
    const path = `\0dledger-${randomUUID()}`
    const listener = createServer({ pauseOnConnect: true })
    try {
      await once(listener.listen(path), 'listening')
      const sending = socketOn(sender).connect(path)
      const [[accepted]] = await Promise.all([once(listener, 'connection'), once(sending, 'connect')])
      const handle = handleOf(accepted)
      if (handle === undefined || receiver.open(handle.fd) !== 0) throw new Error('the pipe cannot be opened')
      const receiving = socketOn(receiver).on('data', () => {
        opened.#received(receiver.pendingHandle)
        receiver.pendingHandle = undefined
      })
      opened.sockets.push(sending.unref(), accepted.unref(), receiving.unref())
      return opened
    } finally {
      listener.close()
    }
  }

  /** `undefined` if the socket has closed, or no descriptor is free. One is in transit at a time, so no write blocks. */
  duplicate(socket: Socket): Promise<TcpHandle | undefined> {
    this.#last = this.#last.then(
      () =>
        new Promise((resolve) => {
          const handle = handleOf(socket)
          this.#received = resolve
          if (handle === undefined || !this.#send(handle)) resolve(undefined)
        }),
    )
    return this.#last
  }
}

function socketOn(handle: IpcPipe): Socket {
  return new Socket({ handle, manualStart: true } as unknown as SocketConstructorOpts)
}

function handleOf(socket: Socket): TcpHandle | undefined {
  return Reflect.get(socket, '_handle') ?? undefined
}
