/** Stores the state of a node's BMC, and refuses unsafe power changes. */
import { type Node, type NodePower, sameData } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findNode, isOnline } from '../../common/lookup.ts'
import { refuseOccupied, refusePrecondition } from '../../common/refuse.ts'
import { isBooting, isNodeAlive, whyNotFence } from './policy.ts'

const UNCHECKED: NodePower = {
  state: 'Unknown',
  bmcAddress: '',
  fencers: [],
  automatic: false,
  problem: '',
  notFencedReason: '',
}

/**
 * Merges the reported fields into a node's stored BMC state, or removes that state if the command
 * has none. Writes nothing if the state is unchanged, or the node has been deleted.
 */
export function decideRecordNodePower(
  state: StateView,
  { node: name, power: reportedFields, stamp }: CommandOf<'RecordNodePower'>,
): Decision {
  const draft = createDraft(state, stamp)
  const node = state.nodes.get(name)
  if (!node) return draft.decision({ name })

  // `poweredOnAt` protects a booting node from fencing, so it is kept only until the boot is over.
  const before = node.status.power ?? UNCHECKED
  const { poweredOnAt: _, ...withoutPowerOnTime } = before
  const retainedFields = isBooting(node, stamp.now) ? before : withoutPowerOnTime

  const power = reportedFields && { ...retainedFields, ...reportedFields }
  if (!sameData(power, node.status.power)) putPower(draft, node, power)

  const wasHealthy = before.problem === ''
  if (power?.problem && wasHealthy) {
    draft.event('Warning', 'BmcUnusable', `node/${name}`, power.problem)
  }

  return draft.decision({ name })
}

/** Records a power change before it is sent to the BMC. FAILED_PRECONDITION if it is unsafe. */
export function decideBeginPowerChange(
  state: StateView,
  { action, force, node: name, stamp }: CommandOf<'BeginPowerChange'>,
): Decision {
  const node = findNode(state, name)
  const { phase, power = UNCHECKED } = node.status
  const draft = createDraft(state, stamp)
  if (action === 'Fence') {
    const obstacle = phase === 'Offline' ? whyNotFence(state, node, stamp.now) : `it is ${phase}`
    if (obstacle !== undefined) refusePrecondition(`node "${name}" cannot be fenced: ${obstacle}`)

    draft.event('Warning', 'NodeFencing', `node/${name}`, `power off through ${power.bmcAddress}`)
    return draft.decision({ name })
  }

  const cutsPower = action !== 'On'
  if (cutsPower && !force && isNodeAlive(state, name)) {
    refuseOccupied(
      `node "${name}" ${isOnline(state, name) ? 'is Online' : 'still replicates with other nodes'}: ` +
        'cutting its power stops its workloads without a shutdown',
      `to move them first: keelson node drain ${name}`,
      'to cut the power anyway, use --force',
    )
  }

  // Every action except Off boots the node. `poweredOnAt` protects it from fencing meanwhile.
  const { poweredOnAt: _, ...withoutPowerOnTime } = power
  putPower(
    draft,
    node,
    action === 'Off' ? withoutPowerOnTime : { ...power, poweredOnAt: stamp.now },
  )

  const message = `power ${action.toLowerCase()} through ${power.bmcAddress}`
  draft.event('Normal', 'NodePowerRequested', `node/${name}`, message)
  return draft.decision({ name })
}

function putPower(draft: Draft, node: Node, power: NodePower | undefined): void {
  const { power: _, ...status } = node.status
  draft.put('node', node.meta.name, { ...node, status: power ? { ...status, power } : status })
}
