/**
 * Builds the lookup tables of the scheduler's capacity model: rows by name, pools by node, and
 * failure domains. Clones of the model share them.
 */

/** The node fields that the layout reads. */
interface LabeledNode {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
}

/** The fleet options that the layout reads. */
interface LayoutInput {
  readonly nodes: readonly LabeledNode[]
  readonly pools: readonly { readonly node: number }[]
  readonly lossLabel: string
}

/**
 * Builds the lookup tables of a fleet: node indexes (rows) by name, the pools of each node, and
 * each node's failure domains.
 */
export function buildFleetLayout({ nodes, lossLabel, pools }: LayoutInput) {
  const nodeRows = new Map(nodes.map(({ name }, row) => [name, row]))
  const poolNode = new Int32Array(pools.map(({ node }) => node))
  const poolsByNode: number[][] = nodes.map(() => [])
  for (const [row, { node }] of pools.entries()) poolsByNode[node]!.push(row)

  // A flat form for hot loops: the pools of node n are in `poolRows`, from `poolStarts[n]` up to
  // `poolStarts[n + 1]`.
  const poolStarts = new Int32Array(nodes.length + 1)
  for (const [node, rows] of poolsByNode.entries()) {
    poolStarts[node + 1] = poolStarts[node]! + rows.length
  }

  const poolRows = new Int32Array(poolsByNode.flat())
  const domains = createDomains(nodes)
  const lossDomains = lossDomainsOf(domains(lossLabel))
  return { nodeRows, poolNode, poolsByNode, poolStarts, poolRows, domains, lossDomains }
}

/**
 * Creates a cached lookup from a label to each node's failure domain number. Nodes with the same
 * label value share a number, and nodes without the label get -1. The empty label makes every node
 * its own domain.
 */
function createDomains(nodes: readonly LabeledNode[]): (label: string) => Int32Array {
  const domainsByLabel = new Map<string, Int32Array>()

  return (label) => {
    let domains = domainsByLabel.get(label)
    if (domains) return domains

    const domainByValue = new Map<string, number>()
    domains = Int32Array.from(nodes, ({ labels }, row) => {
      if (label === '') return row

      const value = labels[label]
      if (value === undefined) return -1
      if (!domainByValue.has(value)) domainByValue.set(value, domainByValue.size)
      return domainByValue.get(value)!
    })

    domainsByLabel.set(label, domains)
    return domains
  }
}

/**
 * Puts all nodes without the label (domain -1) into one additional failure domain. Their real
 * domain is unknown, so they are assumed to fail together.
 */
function lossDomainsOf(domains: Int32Array): Int32Array {
  const unlabeledDomain = domains.reduce((largest, domain) => Math.max(largest, domain), -1) + 1
  return domains.map((domain) => (domain < 0 ? unlabeledDomain : domain))
}
