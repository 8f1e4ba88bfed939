/** Indexes derived from a fleet's rows and labels, which its clones share. */

/** The node fields that the layout reads. */
interface Host {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
}

/** What is read of a fleet. */
interface Described {
  readonly hosts: readonly Host[]
  readonly pools: readonly { readonly host: number }[]
  readonly lossLabel: string
}

/** Rows by name, pools by node, and domains; `Fleet` says what each is. */
export function layoutOf({ hosts, lossLabel, pools }: Described) {
  const hostRows = new Map(hosts.map(({ name }, row) => [name, row]))
  const poolHost = new Int32Array(pools.map(({ host }) => host))
  const poolsByHost: number[][] = hosts.map(() => [])
  for (const [row, { host }] of pools.entries()) poolsByHost[host]!.push(row)
  const poolStarts = new Int32Array(hosts.length + 1)
  for (const [host, rows] of poolsByHost.entries())
    poolStarts[host + 1] = poolStarts[host]! + rows.length
  const poolRows = new Int32Array(poolsByHost.flat())
  const domains = createDomains(hosts)
  const lossDomains = lossDomainsOf(domains(lossLabel))
  return { hostRows, poolHost, poolsByHost, poolStarts, poolRows, domains, lossDomains }
}

/** Numbers a label's values in node order, once per label. */
function createDomains(hosts: readonly Host[]): (label: string) => Int32Array {
  const known = new Map<string, Int32Array>()
  return (label) => {
    let rows = known.get(label)
    if (rows) return rows
    const numbers = new Map<string, number>()
    rows = Int32Array.from(hosts, ({ labels }, row) => {
      if (label === '') return row
      const value = labels[label]
      if (value === undefined) return -1
      if (!numbers.has(value)) numbers.set(value, numbers.size)
      return numbers.get(value)!
    })
    known.set(label, rows)
    return rows
  }
}

/**
 * The failure domain of nodes without the label is unknown, so they are assumed to fail together.
 */
function lossDomainsOf(domains: Int32Array): Int32Array {
  const unknown = domains.reduce((largest, domain) => Math.max(largest, domain), -1) + 1
  return domains.map((domain) => (domain < 0 ? unknown : domain))
}
