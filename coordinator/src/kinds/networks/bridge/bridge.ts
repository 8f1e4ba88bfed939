/** Creates, changes and deletes bridges. The ID of a bridge is "NODE/NAME". */
import { KeelsonError } from '@keelson/shared/errors'
import { type BridgeSpec, checkName, isTalos, sameData } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import {
  checkVersion,
  findNode,
  isRepeatedCreate,
  newMeta,
  refuseStillDeleting,
  requireFound,
} from '../../common/lookup.ts'
import { refuseInvalid } from '../../common/refuse.ts'
import { checkBridgeUnused } from '../network/physical.ts'
import { INTEGRATION_BRIDGE } from '../network/records.ts'

/** A bridge is a Linux interface, whose name has this limit. */
const LONGEST_NAME = 15

/** Idempotent for the same name and spec. */
export function decideCreateBridge(
  state: StateView,
  { labels, name, spec, stamp }: CommandOf<'CreateBridge'>,
): Decision {
  const draft = createDraft(state, stamp)
  const id = `${findNode(state, spec.node).meta.name}/${name}`
  const existing = draft.get('ovsBridge', id)
  if (existing) {
    if (existing.status.phase === 'Deleting') refuseStillDeleting('bridge', id)

    isRepeatedCreate('bridge', { ...existing, meta: { ...existing.meta, name: id } }, spec)
    return draft.decision({ name: id })
  }

  checkBridge(state, name, spec)

  const status = { phase: 'Pending', message: '' } as const
  draft.put('ovsBridge', id, { meta: newMeta(name, labels, stamp), spec, status })
  draft.touchNode(spec.node)
  draft.event('Normal', 'BridgeCreated', `bridge/${id}`, describePorts(spec))
  return draft.decision({ name: id })
}

/** Replaces the spec. */
export function decideUpdateBridge(
  state: StateView,
  { expectedResourceVersion, name, spec, stamp }: CommandOf<'UpdateBridge'>,
): Decision {
  const draft = createDraft(state, stamp)
  const id = `${spec.node}/${name}`
  const before = requireFound(draft.get('ovsBridge', id), 'bridge', id)
  if (before.status.phase === 'Deleting') refuseStillDeleting('bridge', id)

  checkVersion('bridge', id, before.meta, expectedResourceVersion)
  if (sameData(before.spec, spec)) return draft.decision({ name: id })

  checkBridge(state, name, spec)

  const meta = { ...before.meta, generation: before.meta.generation + 1 }
  draft.put('ovsBridge', id, { ...before, meta, spec })
  draft.touchNode(spec.node)
  draft.event('Normal', 'BridgeUpdated', `bridge/${id}`, describePorts(spec))
  return draft.decision({ name: id })
}

/** The record stays until the node confirms the removal. */
export function decideDeleteBridge(
  state: StateView,
  { name, node, stamp }: CommandOf<'DeleteBridge'>,
): Decision {
  const draft = createDraft(state, stamp)
  const id = findBridge(state, name, node)
  const bridge = requireFound(draft.get('ovsBridge', id), 'bridge', id)
  if (bridge.status.phase === 'Deleting') return draft.decision({ name: id })

  checkBridgeUnused(state, bridge.spec.node, bridge.meta.name)

  const meta = { ...bridge.meta, deletionRequestedAt: stamp.now }
  draft.put('ovsBridge', id, { ...bridge, meta, status: { phase: 'Deleting', message: '' } })
  draft.touchNode(bridge.spec.node)
  draft.event('Normal', 'BridgeDeleting', `bridge/${id}`, 'deletion requested')
  return draft.decision({ name: id })
}

/** The ID of a bridge. `node` may be empty if only one node has a bridge of that name. */
export function findBridge(state: StateView, name: string, node: string): string {
  if (name.includes('/')) return name
  if (node !== '') return `${findNode(state, node).meta.name}/${name}`

  const ids = state
    .table('ovsBridge')
    .sortedIds()
    .filter((id) => id.endsWith(`/${name}`))
  if (ids.length <= 1) return requireFound(ids[0], 'bridge', name)

  const nodes = ids.slice(0, 20).map((id) => id.slice(0, id.indexOf('/')))
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `bridge "${name}" exists on ${ids.length} nodes; name one with --node`,
    { details: [`nodes: ${nodes.join(', ')}${ids.length > nodes.length ? ', …' : ''}`] },
  )
}

/** Refuses a bridge that its node cannot have, or that conflicts with the node's other bridges. */
function checkBridge(state: StateView, name: string, spec: BridgeSpec): void {
  const { capabilities, os } = findNode(state, spec.node).status
  if (!capabilities.includes('bridge')) {
    const why = isTalos(os)
      ? "Talos has no Open vSwitch; define bridges in the node's machine configuration"
      : 'Open vSwitch is not responding on the node (Debian: apt-get install openvswitch-switch)'

    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `node "${spec.node}" cannot have a bridge: ${why}`,
    )
  }

  const table = state.table('ovsBridge')
  const others = table
    .idsWithPrefix(`${spec.node}/`)
    .map((id) => table.get(id)!)
    .filter(({ meta }) => meta.name !== name)

  checkName('bridge', name, LONGEST_NAME)

  const wanted = new Set(holdings(spec).map(({ device }) => device))
  if (wanted.has(name)) refuseInvalid(`bridge "${name}" cannot have a port or bond of its own name`)

  if (name === INTEGRATION_BRIDGE || wanted.has(INTEGRATION_BRIDGE)) {
    refuseInvalid(`${INTEGRATION_BRIDGE} is reserved for overlay networks; use another name`)
  }

  for (const other of others) {
    const taken = holdings(other.spec).find(({ device }) => wanted.has(device))
    if (taken === undefined) continue

    const { bond, device } = taken
    const owner = `${bond ? `bond "${bond}" of ` : ''}bridge "${other.meta.name}"`
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `port ${device} of ${spec.node} already belongs to ${owner}`,
      { reason: 'in-use' },
    )
  }
}

/** Names that must be unique among a node's bridges. */
function holdings({ bonds = [], ports }: BridgeSpec) {
  return [
    ...[...ports, ...bonds.map(({ name }) => name)].map((device) => ({ device, bond: '' })),
    ...bonds.flatMap(({ links, name: bond }) => links.map((device) => ({ device, bond }))),
  ]
}

/** Its ports for people: "with eth1, bond0 (eth2, eth3)". */
function describePorts({ bonds = [], ports }: BridgeSpec): string {
  const bonded = bonds.map(({ links, name }) => `${name} (${links.join(', ')})`)
  const all = [...ports, ...bonded]
  return all.length === 0 ? 'without ports' : `with ${all.join(', ')}`
}
