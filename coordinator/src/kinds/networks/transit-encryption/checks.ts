/**
 * Checks that nodes and networks support WireGuard encryption, and refuses agents that would send
 * plain text.
 */
import { isOutsideUpgradeWindow, type Node } from '@keelson/shared/model'
import { whyMtuTooLarge } from '../../../placement/index.ts'
import { type StateView, tunnelAddressOf } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { membersOf, phaseOf } from './mesh.ts'

const MAX_DETAILS = 10
const TOO_OLD = 'its agent is too old; upgrade it'

/** FAILED_PRECONDITION that lists what prevents encryption. */
export function checkCanEnable(state: StateView): void {
  const nodes = membersOf(state).map(({ node }) => node)
  const problems = [
    ...nodes.flatMap((node) => {
      const why = whyUnreachable(node) ?? whyUnsupported(state, node)
      return why ? `node ${node.meta.name}: ${why}` : []
    }),
    ...mtuProblems(state, nodes),
  ]
  if (problems.length === 0) return

  const more = problems.length > MAX_DETAILS ? [`… and ${problems.length - MAX_DETAILS} more`] : []
  refusePrecondition(
    'cannot enable encryption in transit',
    ...problems.slice(0, MAX_DETAILS),
    ...more,
  )
}

/** Refuses the session of an agent that would send plain text. */
export function checkCanEncrypt(state: StateView, node: Node): void {
  const why = phaseOf(state) !== 'Disabled' && whyUnsupported(state, node)
  if (why) {
    refusePrecondition(
      `node "${node.meta.name}" cannot use the cluster's encryption in transit: ${why}`,
    )
  }
}

/** The rollout waits for every node to apply its desired state. */
function whyUnreachable({ status }: Node): string | undefined {
  if (status.phase !== 'Online') return 'it is offline'
  return isOutsideUpgradeWindow(status.agentVersion) ? TOO_OLD : undefined
}

function whyUnsupported(state: StateView, node: Node): string | undefined {
  if (!node.status.capabilities.includes('wireguard')) return TOO_OLD
  if (node.status.simulated) return undefined

  const address = tunnelAddressOf(node)
  // Older kernels keep an IPv6 socket on its cached route when a routing rule is added.
  if (address === '' || address.includes(':') || address.startsWith('127.')) {
    return `its replication address "${address}" is not a routable IPv4 address`
  }

  for (const other of state.nodes.values()) {
    if (
      other.meta.name !== node.meta.name &&
      !other.status.simulated &&
      tunnelAddressOf(other) === address
    ) {
      return `node ${other.meta.name} has the same replication address, ${address}`
    }
  }

  return undefined
}

function mtuProblems(state: StateView, nodes: readonly Node[]): readonly string[] {
  return [...state.table('network').values()].flatMap(({ meta, spec, status }) => {
    if (spec.kind !== 'Geneve') return []

    const inUse = new Set(state.plugged.of(meta.name).nodes)

    // Placement checks an explicit MTU, but assumes that the default fits everywhere.
    for (const node of nodes.filter((one) => spec.mtuBytes === 0 || inUse.has(one.meta.name))) {
      const why = whyMtuTooLarge(state, node, { ...spec, mtuBytes: status.mtuBytes }, true)
      if (why) {
        return `network ${meta.name} on node ${node.meta.name}: ${why}; lower it with keelson network update --mtu`
      }
    }

    return []
  })
}
