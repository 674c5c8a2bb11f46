/** Reads a Prometheus page. */
export interface Series {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

export class Page {
  readonly text: string
  readonly series: readonly Series[]

  constructor(text: string) {
    this.text = text
    this.series = text
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'))
      .map((line) => ({
        name: /^\w+/.exec(line)?.[0] ?? '',
        labels: Object.fromEntries(
          Array.from(line.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g), ([, name = '', value = '']) => [
            name,
            value,
          ]),
        ),
        value: Number(line.slice(line.lastIndexOf(' ') + 1)),
      }))
  }

  /** The series of a name that have at least these labels. */
  select(name: string, labels: Series['labels'] = {}): Series[] {
    const wanted = Object.entries(labels)
    return this.series.filter(
      (one) => one.name === name && wanted.every(([key, text]) => one.labels[key] === text),
    )
  }

  /** `undefined` if no series matches. */
  sum(name: string, labels: Series['labels'] = {}): number | undefined {
    const found = this.select(name, labels)
    return found.length === 0 ? undefined : found.reduce((total, { value }) => total + value, 0)
  }

  /** The sums by the values of one label. */
  by(label: string, name: string): Record<string, number> {
    const sums: Record<string, number> = {}
    for (const { labels, value } of this.select(name)) {
      const key = labels[label] ?? ''
      sums[key] = (sums[key] ?? 0) + value
    }
    return sums
  }

  /** Each TYPE line, and each series without its value and without the labels that every series has. */
  shapes(): string[] {
    return this.text
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('# HELP'))
      .map((line) => line.replace(/\{cluster="[^"]*",group="[^"]*",peer_id="\d+",?(.*)\} \S+$/, '{$1}'))
      .map((line) => line.replace(/\bpeer="\d+"/, 'peer="N"'))
  }
}
