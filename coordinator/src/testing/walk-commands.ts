/**
 * Translates the random actions of property tests (`walk.ts`) to coordinator commands for the
 * current state.
 */
import type {
  FailureDomainMode,
  Hello,
  ItemPhase,
  ObservedState,
  Volume,
} from '@keelson/shared/model'
import { RACK_LABEL } from '@keelson/shared/model'
import {
  type Command,
  lostNodes,
  operationsDueAfterReport,
  underReplicatedVolumes,
  volumesToHeal,
} from '../kinds/index.ts'
import type { ReadonlyTable, StateView } from '../state/index.ts'
import { convergedReport } from './agent-model.ts'
import { drbdOf } from './replicated.ts'
import { helloOf, observedPool } from './report.ts'
import { CLASSES, NODES, VOLUMES, type WalkAction } from './walk.ts'
import { replicationCommand } from './walk-replication.ts'
import { vmCommand } from './walk-vms.ts'
import {
  type CommandContext,
  createWorld,
  type Fields,
  stampedCommand,
  type World,
} from './world.ts'

const GIB = 2 ** 30

/** Nodes in three racks, each with a pool of 8 GiB, and three classes. */
export function* populate(
  scene: CommandContext,
  nodeCount = 4,
): Generator<Command, void, undefined> {
  yield stampedCommand(scene, 'CreateJoinToken', TOKEN, {
    id: TOKEN,
    secretSha256: 'secret',
    expiresAt: Number.MAX_SAFE_INTEGER,
    node: '',
  })

  // Walks are short: who does not answer for three steps is gone.
  const settings = { healAfterMs: 3_000, healMaximumOfflinePercent: 60 }
  yield stampedCommand(scene, 'UpdateReplicationSettings', 'settings', { settings })

  for (let index = 0; index < nodeCount; index++) {
    const node = `n${index}` as (typeof NODES)[number]
    yield* actionToCommands(scene, { does: 'enroll', node })
    yield* actionToCommands(scene, { does: 'hello', node, ledger: 0 })
    yield* actionToCommands(scene, { does: 'label', node, rack: `r${index % 3}` })
    yield* actionToCommands(scene, { does: 'createPool', node, pool: 'p0', kind: 'FILE_THIN' })
    yield* actionToCommands(scene, { does: 'report', node })
  }

  for (const name of CLASSES) {
    yield* actionToCommands(scene, { does: 'createClass', storageClass: name })
  }
}

/** A world that is populated. */
export function createPopulatedWorld(): World {
  const world = createWorld()
  for (const command of populate(world)) world.decide(command)
  return world
}

/** The commands an action means, each made for the state after those before it. */
export function* actionToCommands(
  scene: CommandContext,
  step: WalkAction,
): Generator<Command, void, undefined> {
  if (step.does === 'heal') return yield* healingCommands(scene)
  if (step.does !== 'reportAll') return yield* withSteps(scene, commandOf(scene, step))

  for (const node of NODES) {
    if (!scene.state.nodes.has(node)) continue

    yield commandOf(scene, { does: 'hello', node, ledger: 0 })
    yield* withSteps(scene, commandOf(scene, { does: 'report', node }))
  }
}

/** What the controller submits in one pass. */
export function* healingCommands(scene: CommandContext): Generator<Command, void, undefined> {
  const { state } = scene
  for (const { meta } of [...state.nodes.values()]) {
    for (let before = -1; before < state.revision && state.nodes.has(meta.name);) {
      before = state.revision
      if (meta.deletionRequestedAt === undefined) break

      yield stampedCommand(scene, 'ForgetNode', meta.name, { node: meta.name })
    }
  }

  const lost = lostNodes(state, scene.now()).map(({ meta }) => meta.name)
  for (const node of lost) yield stampedCommand(scene, 'JudgeLostNode', node, { node })

  for (const volume of underReplicatedVolumes(state)) {
    yield stampedCommand(scene, 'HealVolume', volume, { volume, node: '' })
  }

  for (const node of lost) {
    for (const volume of volumesToHeal(state, node)) {
      yield stampedCommand(scene, 'HealVolume', volume, { volume, node })
    }
  }
}

/** A report with the steps of operations that it makes due, as dispatch records it. */
export function* withSteps(
  scene: CommandContext,
  command: Command,
): Generator<Command, void, undefined> {
  yield command
  if (command.type !== 'RecordObserved') return

  for (const name of operationsDueAfterReport(scene.state, command.observed)) {
    yield stampedCommand(scene, 'AdvanceOperation', name, { name })
  }
}

function commandOf(
  scene: CommandContext,
  step: Exclude<WalkAction, { readonly does: 'heal' | 'reportAll' }>,
): Command {
  switch (step.does) {
    case 'report':
      return stampedCommand(scene, 'RecordObserved', step.node, {
        node: step.node,
        observed: convergedReport(scene.state, step.node),
      })
    case 'reportOdd':
      return stampedCommand(scene, 'RecordObserved', step.node, {
        node: step.node,
        observed: oddReport(scene.state, step.node, step.oddness),
      })
    case 'refresh':
      return stampedCommand(scene, 'RefreshVolumes', 'all', { volumes: VOLUMES })
    case 'refreshMachines':
      return stampedCommand(scene, 'RefreshVirtualMachines', 'all', {
        machines: scene.state.virtualMachines.sortedIds(),
      })
    case 'prune':
      return stampedCommand(scene, 'PruneHistory', 'history', {
        keepEvents: step.keepEvents,
        keepOperations: step.keepOperations,
      })
    case 'cancelOperation': {
      const { operations } = scene.state
      const running = namesOf(operations, ({ phase }) => phase === 'Running')
      const some = running.length > 0 ? running : operations.sortedIds()
      const name = some[step.index % Math.max(1, some.length)] ?? 'none'
      return stampedCommand(scene, 'CancelOperation', name, { name })
    }
    default:
      return (
        userCommand(scene, step) ??
        replicationCommand(scene, step) ??
        vmCommand(scene, step) ??
        nodeCommand(scene, step)
      )
  }
}

type Rest = Exclude<
  WalkAction,
  {
    readonly does:
      | 'report'
      | 'reportAll'
      | 'heal'
      | 'reportOdd'
      | 'refresh'
      | 'refreshMachines'
      | 'prune'
      | 'cancelOperation'
  }
>

function userCommand(scene: CommandContext, step: Rest): Command | undefined {
  const labels = {}

  switch (step.does) {
    case 'createVolume':
      return stampedCommand(scene, 'CreateVolume', step.volume, {
        name: step.volume,
        labels,
        spec: {
          sizeBytes: step.sizeGib * GIB,
          storageClass: step.storageClass,
          pool: '',
          replicas: step.replicas,
          nodes: [...step.nodes].sort(),
          sourceSnapshot: '',
        },
      })
    case 'resizeVolume':
      return stampedCommand(scene, 'ResizeVolume', step.volume, {
        name: step.volume,
        sizeBytes: sizeOf(scene.state.volumes.get(step.volume)) + step.growthGib * GIB,
      })
    case 'moveReplica': {
      const some = namesOf(scene.state.volumes, ({ status }) => status.phase === 'Ready')
      const volume = oneOf(some, step.volume)
      const replicas = scene.state.volumes.get(volume)?.status.replicas ?? []
      const fromNode = replicas[step.position % Math.max(1, replicas.length)]?.node ?? 'n0'
      return stampedCommand(scene, 'MoveReplica', volume, {
        volume,
        fromNode,
        toNode: step.to,
        toPool: '',
      })
    }
    case 'deleteVolume':
      return stampedCommand(scene, 'DeleteVolume', step.volume, { name: step.volume })
    case 'createSnapshot': {
      const ready = namesOf(scene.state.volumes, ({ status }) => status.phase === 'Ready')
      return stampedCommand(scene, 'CreateSnapshot', step.snapshot, {
        name: step.snapshot,
        labels,
        volume: oneOf(ready, step.volume),
      })
    }
    case 'restoreSnapshot': {
      const ready = namesOf(scene.state.snapshots, ({ status }) => status.phase === 'Ready')
      const snapshot = oneOf(ready, step.snapshot)
      const { sizeBytes = 0 } = scene.state.snapshots.get(snapshot)?.status ?? {}
      return stampedCommand(scene, 'RestoreSnapshot', snapshot, {
        snapshot,
        volume: oneOf(
          VOLUMES.filter((name) => !scene.state.volumes.has(name)),
          step.volume,
        ),
        sizeBytes: step.growthGib === 0 ? 0 : sizeBytes + step.growthGib * GIB,
        labels,
      })
    }
    case 'rollbackSnapshot': {
      const ready = namesOf(scene.state.snapshots, ({ status }) => status.phase === 'Ready')
      const snapshot = oneOf(ready, step.snapshot)
      return stampedCommand(scene, 'RollbackSnapshot', snapshot, { snapshot })
    }
    case 'cloneVolume': {
      const ready = namesOf(scene.state.volumes, ({ status }) => status.phase === 'Ready')
      const free = VOLUMES.filter((name) => !scene.state.volumes.has(name))
      const name = oneOf(free, step.to)
      const { uid: snapshotUid } = scene.stamp(`source of ${name}`)
      return stampedCommand(scene, 'CloneVolume', name, {
        name,
        labels,
        sizeBytes: 0,
        snapshotUid,
        volume: oneOf(ready, step.volume),
        replicas: Number(name.slice(1)) % 4,
      })
    }
    case 'deleteSnapshot':
      return stampedCommand(scene, 'DeleteSnapshot', step.snapshot, { name: step.snapshot })
    case 'createClass':
      return stampedCommand(scene, 'CreateClass', step.storageClass, {
        name: step.storageClass,
        labels,
        spec: { ...CLASS_SPEC, failureDomainMode: MODES[step.storageClass] ?? 'Same' },
      })
    case 'deleteClass':
      return stampedCommand(scene, 'DeleteClass', step.storageClass, { name: step.storageClass })
    default:
      return undefined
  }
}

function namesOf<T>(table: ReadonlyTable<T>, matches: (item: T) => boolean): string[] {
  return table.sortedIds().filter((name) => matches(table.get(name)!))
}

/** The name that was drawn if it is among them, else the first; the drawn one if there is none. */
function oneOf(names: readonly string[], drawn: string): string {
  return names.includes(drawn) ? drawn : (names[0] ?? drawn)
}

function sizeOf(item: Volume | undefined): number {
  return item?.spec.sizeBytes ?? GIB
}

const CLASS_SPEC = {
  replicas: 2,
  pool: '',
  poolKinds: [],
  poolSelector: '',
  failureDomain: RACK_LABEL,
}

const MODES: Readonly<Record<string, FailureDomainMode>> = {
  different: 'Different',
  prefer: 'PreferDifferent',
}

function nodeCommand(scene: CommandContext, step: Rest): Command {
  switch (step.does) {
    case 'createPool':
      return stampedCommand(scene, 'CreatePool', `${step.node}/${step.pool}`, {
        name: step.pool,
        labels: {},
        spec: {
          node: step.node,
          kind: step.kind,
          path: `/srv/${step.pool}`,
          overcommitPercent: step.kind === 'FILE' ? 100 : 150,
        },
      })
    case 'deletePool':
      return stampedCommand(scene, 'DeletePool', `${step.node}/${step.pool}`, {
        node: step.node,
        name: step.pool,
      })
    case 'enroll':
      return enrollment(scene, step.node)
    case 'hello': {
      const hello = replicatingHello(step.node, step.ledger)
      return stampedCommand(scene, 'RecordHello', step.node, { hello, address: '' })
    }
    case 'silence':
      return stampedCommand(scene, 'SetNodePhase', step.node, {
        node: step.node,
        phase: 'Offline',
        reason: 'no heartbeat',
      })
    case 'confirmOff':
      return stampedCommand(scene, 'ConfirmNodeOff', step.node, { node: step.node, why: 'seen' })
    case 'cordon':
      return updated(scene, step.node, { schedulable: step.schedulable })
    case 'label':
      return updated(scene, step.node, { setLabels: { [RACK_LABEL]: step.rack } })
    case 'loseNode':
      return stampedCommand(scene, 'LoseNode', step.node, { node: step.node, acceptDataLoss: true })
    case 'deleteNode':
      return stampedCommand(scene, 'DeleteNode', step.node, { node: step.node })
    default:
      throw new Error(`no command for ${step.does}`)
  }
}

/** The hello of a node of a walk: all have the same DRBD. */
export function replicatingHello(node: string, ledgerGeneration: number): Hello {
  return helloOf(node, {
    ledgerGeneration,
    replication: drbdOf(node, 9),
    transferAddress: '198.18.0.1',
  })
}

function updated(
  scene: CommandContext,
  name: string,
  fields: Partial<Fields<'UpdateNode'>>,
): Command {
  return stampedCommand(scene, 'UpdateNode', name, {
    node: name,
    setLabels: {},
    removeLabels: [],
    ...fields,
  })
}

/** The join token of all nodes in a walk. */
const TOKEN = 'everybody'

function enrollment(scene: CommandContext, node: string): Command {
  return stampedCommand(scene, 'EnrollNode', node, {
    node,
    labels: {},
    joinTokenId: TOKEN,
    joinSecretSha256: 'secret',
    machineKeySha256: `machine of ${node}`,
  })
}

const PHASES: readonly ItemPhase[] = ['Pending', 'Ready', 'Failed', 'Absent']

/** A distorted report: wrong phases, wrong sizes and unknown resources. */
function oddReport(state: StateView, name: string, oddness: readonly number[]): ObservedState {
  const honest = convergedReport(state, name)
  let at = 0

  const bend = <T extends { readonly phase: ItemPhase }>(item: T): T => {
    const odd = oddness[at++]
    return odd === undefined ? item : { ...item, phase: PHASES[odd % 4]!, message: `odd ${odd}` }
  }

  const sizes = [0, GIB, 3 * GIB]
  return {
    ...honest,
    pools: [...honest.pools.map(bend), observedPool('nobody')],
    replicas: honest.replicas.map(bend).map((replica, index) => {
      const odd = oddness[index]
      if (odd === undefined || odd < 128) return replica
      return { ...replica, sizeBytes: sizes[odd % 3]! }
    }),
    snapshots: honest.snapshots.map(bend),
  }
}
