/** An HTTPS request with a private CA, which `fetch` cannot be given. */
import type { IncomingMessage } from 'node:http'
import { request, type RequestOptions } from 'node:https'
import { text } from 'node:stream/consumers'

/** Returns the body of the response. Rejects unless its status is 2xx. */
export async function requestText(url: string, options: RequestOptions, body?: string): Promise<string> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, options, resolve).on('error', reject).end(body)
  })
  const answer = await text(response)
  if ((response.statusCode ?? 500) >= 300)
    throw new Error(`${url} answered ${response.statusCode}: ${answer}`)
  return answer
}
