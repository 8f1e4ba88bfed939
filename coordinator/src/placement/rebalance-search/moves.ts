/** Converts the steps of the search to the moves of a rebalance plan. */
import { assert } from '@keelson/shared/errors'
import { type Fleet, MEMORY } from '../fleet/index.ts'
import { unitResourceAmount } from './counters.ts'
import type { MoveUnit, UnitPlacement } from './units.ts'

export interface PlannedMove {
  /** Counts from 1. */
  readonly number: number
  /**
   * Starts at 1. The moves of one step belong together: if a VM must stay with all its volumes,
   * they move in one step, which adds every new replica before it drops an old one.
   */
  readonly step: number
  /** Moves a VM to another node or a replica to another pool, or changes only a failover node. */
  readonly kind: 'Migrate' | 'Replica' | 'Standby'
  /** Name of the VM (Migrate, Standby) or the volume (Replica). */
  readonly subject: string
  /** Node rows; those of the failover node (-1 for none) if only that changes. */
  readonly fromNode: number
  readonly toNode: number
  /** Pool rows of a replica. */
  readonly fromPool?: number
  readonly toPool?: number
  /** A VM whose failover node changes when the move ends, and the new node row (-1 for none). */
  readonly failoverNode?: { readonly vm: string; readonly node: number }
  /** Bytes of volumes to copy. */
  readonly copiedBytes: number
  /** Memory to copy, in bytes. */
  readonly memoryBytes: number
  /** How much the move's step lowers the score; 0 for all but the last move of a step. */
  readonly gain: number
  /** Weighted share of each term of the objective after its step. */
  readonly after: readonly number[]
}

/** One step of a unit. */
export interface RebalanceStep {
  readonly unit: MoveUnit
  readonly from: UnitPlacement
  readonly to: UnitPlacement
  readonly copiedBytes: number
  /** The number of moves in the step. */
  readonly moves: number
  /** Each term's contribution to the score after the step. */
  readonly parts: readonly number[]
  /** The sum of the parts. */
  readonly score: number
}

type Move = Omit<PlannedMove, 'number' | 'step' | 'gain' | 'after'>

/**
 * Converts one search step, from placement `from` to `to`, to plan moves: a VM migration, one or
 * more replica moves, or a 'Standby' move if only the VM's failover node changes.
 */
export function stepToMoves(
  fleet: Fleet,
  unit: MoveUnit,
  from: UnitPlacement,
  to: UnitPlacement,
): readonly Move[] {
  const { vm } = unit
  const failoverChange =
    vm && from.failoverNode !== to.failoverNode
      ? { failoverNode: { vm: vm.name, node: to.failoverNode } }
      : {}

  // A step that migrates the VM never moves replicas too.
  if (vm && from.node !== to.node) {
    return [
      {
        kind: 'Migrate',
        subject: vm.name,
        fromNode: from.node,
        toNode: to.node,
        ...failoverChange,
        copiedBytes: 0,
        memoryBytes: unitResourceAmount(unit, MEMORY),
      },
    ]
  }

  // The failover node changes with the last replica move, when all of the data has arrived.
  const replicas = replicaMoves(fleet, unit, from, to)
  const last = replicas.at(-1)
  if (last) return [...replicas.slice(0, -1), { ...last, ...failoverChange }]

  // Neither the VM nor a replica moves, so only the failover node changes.
  assert(vm !== undefined, 'a step without moves')
  return [
    {
      kind: 'Standby',
      subject: vm.name,
      fromNode: from.failoverNode,
      toNode: to.failoverNode,
      ...failoverChange,
      copiedBytes: 0,
      memoryBytes: 0,
    },
  ]
}

/**
 * Returns a move for each replica whose pool differs between the two placements, which must list
 * each volume's replicas in the same order.
 */
function replicaMoves(
  { poolNode }: Fleet,
  unit: MoveUnit,
  from: UnitPlacement,
  to: UnitPlacement,
): Move[] {
  return unit.volumes.flatMap(({ name, sizeBytes }, volume) =>
    from.pools[volume]!.flatMap((fromPool, replicaIndex): Move[] => {
      const toPool = to.pools[volume]![replicaIndex]!
      if (toPool === fromPool) return []
      return [
        {
          kind: 'Replica',
          subject: name,
          fromNode: poolNode[fromPool]!,
          toNode: poolNode[toPool]!,
          fromPool,
          toPool,
          copiedBytes: sizeBytes,
          memoryBytes: 0,
        },
      ]
    }),
  )
}

/**
 * Converts search steps to the numbered moves of a plan. One step may need several moves, such as
 * one for each volume of a VM. Only whole steps are scored, so the last move gets the step's entire
 * improvement (`gain`), and all its moves carry the score components `after` the step.
 */
export function numberMoves(
  fleet: Fleet,
  steps: readonly RebalanceStep[],
  initialScore: number,
): PlannedMove[] {
  const moves: PlannedMove[] = []
  let previousScore = initialScore
  for (const [index, step] of steps.entries()) {
    const stepMoves = stepToMoves(fleet, step.unit, step.from, step.to)
    for (const [moveIndex, move] of stepMoves.entries()) {
      const gain = moveIndex === stepMoves.length - 1 ? previousScore - step.score : 0
      moves.push({ number: moves.length + 1, step: index + 1, ...move, gain, after: step.parts })
    }

    previousScore = step.score
  }

  return moves
}

/**
 * Updates a fleet as if the move had completed.
 *
 * @throws {AssertionError} if the VM or replica is not at the move's source
 */
export function applyMove(fleet: Fleet, move: PlannedMove): void {
  const { fromPool, kind, failoverNode: failoverChange, subject, toPool } = move
  if (kind === 'Replica') {
    const volume = fleet.volumes.get(subject)
    const isAtSource = volume?.pools.includes(fromPool!)
    assert(volume && isAtSource, `volume ${subject} is not in pool ${fromPool}`)

    const pools = volume.pools.map((pool) => (pool === fromPool ? toPool! : pool))
    fleet.putVolume({ ...volume, pools })
  }

  if (kind === 'Migrate') {
    const vm = fleet.vms.get(subject)
    const isAtSource = vm?.node === move.fromNode
    assert(vm && isAtSource, `VM ${subject} is not on node ${move.fromNode}`)

    fleet.putVm({ ...vm, node: move.toNode, failoverNode: failoverChange?.node ?? vm.failoverNode })
  } else if (failoverChange) {
    // Moves of other kinds can also give a VM a new failover node.
    const vm = fleet.vms.get(failoverChange.vm)
    assert(vm !== undefined, `VM ${failoverChange.vm} is not in the fleet`)
    fleet.putVm({ ...vm, failoverNode: failoverChange.node })
  }
}
