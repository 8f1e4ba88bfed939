/** Explains why a VM cannot restart after a loss, whether for capacity or another constraint. */
import { plural } from '@keelson/shared/model'
import type { Fleet, PlacedVm } from '../fleet/index.ts'
import { formatColumnAmount } from './format.ts'
import type { DisplacedVm } from './repack.ts'
import { allowedRows, maskAllows, type PlacedRules, rowsIn } from './rules.ts'

/**
 * Explains in one clause why none of the surviving nodes can run a VM. `mask` has 1 for the nodes
 * that the VM's rules allow, `dataNodes` lists the nodes with its replicas if it requires local
 * ones, and `lost` has 1 for the failed nodes.
 */
export function whyCannotRestart(
  fleet: Fleet,
  rules: PlacedRules,
  { vm, mask, dataNodes }: Pick<DisplacedVm, 'vm' | 'mask' | 'dataNodes'>,
  lost: Uint8Array,
): string {
  const survives = (node: number) => lost[node] !== 1
  const survivorCount = fleet.nodeCount - rowsIn(lost).length
  const allowedCount = mask ? allowedRows(mask).filter(survives).length : survivorCount
  const allowedWithDataCount =
    dataNodes?.filter((node) => survives(node) && maskAllows(mask, node)).length ?? allowedCount

  // If a node has capacity but a rule excludes it, quote that rule: the user can act on it.
  const forbiddenNode = mask && firstForbiddenWithCapacity(fleet, vm, mask, lost)
  const need = describeVmNeeds(fleet, vm)
  const rule = forbiddenNode === undefined ? null : rules.vm(vm.name).whyNot?.(forbiddenNode)
  const because = rule ? `: ${rule}` : ''

  const forbiddenNodeHasCapacity = forbiddenNode !== undefined
  if (forbiddenNodeHasCapacity && allowedCount === 0) {
    return `its rules allow none of the ${plural(survivorCount, 'node')} left${because}`
  }

  const isLimitedByLocality = allowedWithDataCount < allowedCount
  if (isLimitedByLocality) {
    return `it requires local replicas, and no remaining node with them has capacity for its ${need}`
  }

  if (forbiddenNodeHasCapacity) {
    return `no remaining node that its rules allow has capacity for its ${need}${because}`
  }

  return `no remaining node has capacity for its ${need}`
}

/** The first surviving node that has capacity for the VM but that the VM's rules exclude. */
function firstForbiddenWithCapacity(
  fleet: Fleet,
  vm: PlacedVm,
  allowedNodes: Uint8Array,
  lost: Uint8Array,
): number | undefined {
  for (let node = 0; node < fleet.nodeCount; node++) {
    if (lost[node] !== 1 && allowedNodes[node] !== 1 && hasCapacity(fleet, vm, node)) return node
  }

  return undefined
}

function hasCapacity({ columns }: Fleet, { amounts }: PlacedVm, node: number): boolean {
  return amounts.every(({ amount, column }) => {
    const { capacity, used } = columns[column]!
    return amount === 0 || capacity[node]! - used[node]! >= amount
  })
}

/** Formats a VM's resource demand, such as "4 GiB of memory and 2 CPUs". */
export function describeVmNeeds({ columns }: Fleet, { amounts }: PlacedVm): string {
  return amounts
    .filter(({ amount }) => amount > 0)
    .map(({ amount, column }) => formatColumnAmount(columns[column]!.name, amount))
    .join(' and ')
}
