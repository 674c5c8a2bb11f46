/** The producers and consumers that are connected to this member. Clients choose these labels, so each is bounded. */
import { isSystemGroup } from '../../base/text/system-names.ts'
import type { Family, Labels, Sample } from '../../observe/prometheus.ts'
import type { ConnectedClient } from '../../rpc/generated/clients-types.ts'
import { GROUP_NAME_LENGTH_MAX } from '../../base/limits.ts'
import { OTHER } from './labels.ts'

/** Distinct pairs of language and version. */
export const LIBRARIES_MAX = 64
const LIBRARY_TEXT_LENGTH_MAX = 32

type Client = Pick<ConnectedClient, 'kind' | 'language' | 'version' | 'group' | 'protocol'>

/** At most `labelSetsMax` series name a consumer group. */
export function connectionFamilies(clients: readonly Client[], labelSetsMax: number): Family[] {
  const libraries = new Set<string>()
  const named = new Set<string>()
  const producers = new Tally()
  const consumers = new Tally()
  for (const client of clients) {
    const language = client.language.slice(0, LIBRARY_TEXT_LENGTH_MAX).toLowerCase()
    const version = client.version.slice(0, LIBRARY_TEXT_LENGTH_MAX)
    const isListed = admits(libraries, JSON.stringify([language, version]), LIBRARIES_MAX)
    const labels = {
      language: isListed ? language : OTHER,
      version: isListed ? version : OTHER,
      protocol_type: client.protocol ?? 'grpc',
    }
    if (client.kind === 'producer') {
      producers.add(labels)
      continue
    }
    const consumer = { ...labels, consume_mode: modeOf(client.kind) }
    const name = client.group.slice(0, GROUP_NAME_LENGTH_MAX)
    const group = admits(named, JSON.stringify([name, consumer]), labelSetsMax) ? name : OTHER
    consumers.add({ consumer_group: group, ...consumer, is_system: String(isSystemGroup(group)) })
  }
  return [
    {
      type: 'gauge',
      name: 'rocketmq_producer_connections',
      help: 'Connected producers.',
      samples: producers.samples,
    },
    {
      type: 'gauge',
      name: 'rocketmq_consumer_connections',
      help: 'Connected consumers.',
      samples: consumers.samples,
    },
  ]
}

class Tally {
  readonly #counts = new Map<string, { readonly labels: Labels; value: number }>()

  get samples(): Sample<number>[] {
    return [...this.#counts.values()]
  }

  add(labels: Labels): void {
    // Labels are compared as UTF-8, because two texts that were cut inside a surrogate pair can encode to the same series.
    const key = Buffer.from(Object.values(labels).join('\0')).toString()
    const sample = this.#counts.get(key) ?? { labels, value: 0 }
    sample.value++
    this.#counts.set(key, sample)
  }
}

function admits(known: Set<string>, key: string, max: number): boolean {
  if (known.size < max) known.add(key)
  return known.has(key)
}

/** RocketMQ calls the receives of a simple consumer `pop`. */
function modeOf(kind: string): string {
  if (kind.endsWith('simple')) return 'pop'
  return kind.endsWith('pull') ? 'pull' : 'push'
}
