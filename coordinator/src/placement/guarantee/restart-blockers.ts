/** Explains why a VM cannot restart after a loss, whether for capacity or another constraint. */
import { plural } from '@keelson/shared/model'
import type { Fleet, PlacedVm } from '../fleet/index.ts'
import { formatColumnAmount } from './format.ts'
import type { DisplacedVm } from './repack.ts'
import { allowedRows, maskAllows, type PlacedRules, rowsIn } from './rules.ts'

/** One clause about a VM for which no node was found among those that are not `lost`. */
export function whyCannotRestart(
  fleet: Fleet,
  rules: PlacedRules,
  { vm, mask, near }: Pick<DisplacedVm, 'vm' | 'mask' | 'near'>,
  lost: Uint8Array,
): string {
  const isLeft = (node: number) => lost[node] !== 1
  const leftCount = fleet.nodeCount - rowsIn(lost).length
  const allowed = mask ? allowedRows(mask).filter(isLeft).length : leftCount
  const beside = near?.filter((node) => isLeft(node) && maskAllows(mask, node)).length ?? allowed

  // A forbidden node with free capacity is more informative than a full one.
  const forbidden = mask && firstForbidden(fleet, vm, mask, lost)
  const need = describeVmNeeds(fleet, vm)
  const rule = forbidden === undefined ? null : rules.vm(vm.name).whyNot?.(forbidden)
  const because = rule ? `: ${rule}` : ''
  if (allowed === 0 && forbidden !== undefined) {
    return `its rules allow none of the ${plural(leftCount, 'node')} left${because}`
  }

  if (beside < allowed) {
    return `it requires local replicas, and no remaining node with them has capacity for its ${need}`
  }

  if (forbidden !== undefined) {
    return `no remaining node that its rules allow has capacity for its ${need}${because}`
  }

  return `no remaining node has capacity for its ${need}`
}

function firstForbidden(
  fleet: Fleet,
  vm: PlacedVm,
  mask: Uint8Array,
  lost: Uint8Array,
): number | undefined {
  for (let node = 0; node < fleet.nodeCount; node++) {
    if (lost[node] !== 1 && mask[node] !== 1 && hasRoom(fleet, vm, node)) return node
  }

  return undefined
}

function hasRoom({ columns }: Fleet, { amounts }: PlacedVm, node: number): boolean {
  return amounts.every(({ amount, column }) => {
    const { capacity, used } = columns[column]!
    return amount === 0 || capacity[node]! - used[node]! >= amount
  })
}

/** What a VM needs, in words. */
export function describeVmNeeds({ columns }: Fleet, { amounts }: PlacedVm): string {
  return amounts
    .filter(({ amount }) => amount > 0)
    .map(({ amount, column }) => formatColumnAmount(columns[column]!.name, amount))
    .join(' and ')
}
