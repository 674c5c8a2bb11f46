/** `bench produce|consume|both`: the options. The load generator is loaded only when one of them runs. */
import { type Command, InvalidArgumentError } from 'commander'
import { parseDurationMs } from '../../base/text/human-input.ts'
import { BATCH_MESSAGES_MAX, MESSAGE_BODY_BYTES_MAX, QUEUES_PER_TOPIC_MAX } from '../../base/limits.ts'
import { withCommonOptions } from '../options/cli-options.ts'
import { sizeBytes } from '../options/size-option.ts'
import { whole } from '../options/whole-option.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { BENCH_LIMITS, type BenchOptions, planOf } from './bench-options.ts'
import type { BenchMode } from '../../ops/bench/bench-plan.ts'

const DESCRIPTIONS: readonly (readonly [BenchMode, string])[] = [
  ['produce', 'send messages, and report the rate and the latency of sends'],
  ['consume', 'fill a topic, then report how fast it is received and acknowledged'],
  ['both', 'send, receive and acknowledge at once, and report the end-to-end latency'],
]

/** Adds the command. */
export function addBenchCommand(program: Command): void {
  const examples = `Examples:
  ${cliCommand()} bench produce --batch 16                  the highest send rate
  ${cliCommand()} bench both --rate 1500 --duration 1m      latency at a fixed rate
  ${cliCommand()} bench consume --count 200000 --size 256   how fast a backlog is consumed

A run uses a temporary topic and consumer group, and deletes them. Ctrl-C prints the results so far.
`
  const bench = program
    .command('bench')
    .description('measure throughput and latency')
    .addHelpText('before', examples)
  for (const [mode, description] of DESCRIPTIONS) {
    const command = withCommonOptions(bench.command(mode)).description(description)
    addOptions(command, mode)
    command.action(async (options: BenchOptions) => {
      const plan = planOf(mode, options)
      const { runBench } = await import('./run-bench.ts')
      await runBench(plan, options)
    })
  }
}

function addOptions(command: Command, mode: BenchMode): void {
  const { rate, inflight, connections, receivers, count, totalBytes } = BENCH_LIMITS
  command
    .option('--size <SIZE>', 'bytes of a body (default: 1KiB)', sizeBytes(MESSAGE_BODY_BYTES_MAX, '4MiB'))
    .option('--rate <N>', 'messages per second (default: as many as possible)', whole(1, rate))
    .option('--duration <DURATION>', 'how long to measure (default: 10s)', duration(1))
    .option('--batch <N>', 'messages in one send (default: 1)', whole(1, BATCH_MESSAGES_MAX))
    .option(
      '--inflight <N>',
      'sends in flight over all connections (default: 256, or as many as hold 32MiB)',
      whole(1, inflight),
    )
    .option('--connections <N>', 'connections, spread over the endpoints (default: 4)', whole(1, connections))
    .option(
      '--max-bytes <SIZE>',
      'stop after sending this much (default: 1GiB)',
      sizeBytes(totalBytes, '1TiB'),
    )
    .option('--queues <N>', 'queues of the temporary topic (default: 8)', whole(1, QUEUES_PER_TOPIC_MAX))
    .option('--namespace <NAME>', 'namespace of the topic and the consumer group')
    .option('--topic <NAME>', 'use this existing topic instead of a temporary one')
  if (mode === 'consume') {
    command.option('--count <N>', 'messages that fill the temporary topic (default: 100000)', whole(1, count))
  } else command.option('--warmup <DURATION>', 'load before the measurement (default: 2s)', duration(0))
  if (mode === 'produce') return
  command
    .option('-g, --group <NAME>', 'with --topic: consume and acknowledge the messages of this consumer group')
    .option('--receivers <N>', 'receives in flight, each for 32 messages (default: 32)', whole(1, receivers))
}

function duration(msMin: number): (text: string) => number {
  return (text) => {
    const ms = parseDurationMs(text, 1_000)
    if (ms !== undefined && ms >= msMin && ms <= BENCH_LIMITS.durationMs) return ms
    throw new InvalidArgumentError(`give a duration from ${msMin}ms to 24h, such as 30s.`)
  }
}
