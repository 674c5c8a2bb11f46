/** The line protocol between the driver and an agent (test/suites/interop/agents.md). */
import { createInterface } from 'node:readline'

const print = (line) => process.stdout.write(`${JSON.stringify(line)}\n`)

/** Handles requests concurrently, and exits when standard input ends. */
export async function serve(operations) {
  for await (const line of createInterface({ input: process.stdin })) {
    const request = JSON.parse(line)
    operations[request.op](request).then(
      (ok) => print({ n: request.n, ok: ok ?? {} }),
      (error) => print({ n: request.n, error: String(error) }),
    )
  }
  process.exit(0)
}

export function received(name, message) {
  print({ event: 'message', consumer: name, ...message })
}
