/** The part of the NATS client protocol that requests need. Replies are single lines of JSON. */
import { randomBytes } from 'node:crypto'
import { connect, type Socket } from 'node:net'

/** Subscribes to `INBOX.*`. `onReply` gets the last token of a reply's subject; what it writes leaves in one write. */
export function openNats(
  port: number,
  onReply: (token: number, payload: string) => void,
): { readonly socket: Socket; readonly inbox: string } {
  const inbox = `_INBOX.${randomBytes(4).toString('hex')}`
  const prefix = `MSG ${inbox}.`
  const socket = connect({ host: '127.0.0.1', port, noDelay: true }).setEncoding('latin1')
  socket.write(`CONNECT {"verbose":false}\r\nSUB ${inbox}.* 1\r\n`)
  let rest = ''
  let token: number | undefined
  socket.on('data', (text: string) => {
    const lines = (rest + text).split('\r\n')
    rest = lines.pop() ?? ''
    socket.cork()
    for (const line of lines) {
      if (token !== undefined) {
        onReply(token, line)
        token = undefined
      } else if (line.startsWith(prefix)) token = Number.parseInt(line.slice(prefix.length), 10)
      else if (line === 'PING') socket.write('PONG\r\n')
      else if (line.startsWith('-ERR')) socket.destroy(new Error(`NATS answered ${line}`))
    }
    socket.uncork()
  })
  return { socket, inbox }
}
