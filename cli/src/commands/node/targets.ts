/** Resolves which nodes a command acts on, and their SSH addresses. */
import { type Node, NodeServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { isTalos, RACK_LABEL } from '@keelson/shared/model'
import { listEvery } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import { parseSshAddress, readKnownHosts, type SshTarget } from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { findNode } from './agent-health.ts'

/**
 * A node's SSH address: the one used to enroll it from here, or else the address known to
 * the coordinator. Throws NOT_FOUND if neither exists.
 */
export async function addressOfNode(session: Session, name: string): Promise<SshTarget> {
  const known = (await readKnownHosts(session.terminal)).find(({ node }) => node === name)
  if (known) return parseSshAddress(known.ssh)

  const node = await findNode(await session.client(), name)
  if (isTalos(node?.status?.os) && !node?.status?.simulated) {
    throw new KeelsonError('FAILED_PRECONDITION', `node "${name}" runs Talos, which has no SSH`, {
      details: ['upgrade or remove its agent through Kubernetes'],
    })
  }

  const address = node?.status?.address
  if (address) return { host: address }
  throw new KeelsonError('NOT_FOUND', `no SSH address is known for node "${name}"`, {
    details: ['run keelson node add --agent-only ssh://… to record it'],
  })
}

/** The named nodes, deduplicated, or all nodes. Throws INVALID_ARGUMENT for both or neither. */
export async function chosenNodes(
  session: Session,
  names: readonly string[],
  isAll: boolean,
): Promise<string[]> {
  if (isAll === names.length > 0) throw usageError('specify node names or --all')
  if (!isAll) return [...new Set(names)]

  // Simulated nodes have no server to log in to.
  return namesOf((await nodesBy(session, '')).filter(({ status }) => !status?.simulated))
}

/**
 * The named nodes, deduplicated, or those in a rack. Throws INVALID_ARGUMENT for both or neither,
 * and NOT_FOUND for an empty rack.
 */
export async function nodesOrRack(
  session: Session,
  names: readonly string[],
  rack: string | undefined,
): Promise<string[]> {
  if ((rack !== undefined) === names.length > 0) throw usageError('specify node names or --rack')
  if (rack === undefined) return [...new Set(names)]

  const found = namesOf(await nodesBy(session, `${RACK_LABEL}=${rack}`))
  if (found.length > 0) return found
  throw new KeelsonError('NOT_FOUND', `no node is in rack "${rack}"`, {
    details: ['keelson node list shows the rack of each'],
  })
}

function namesOf(nodes: readonly Node[]): string[] {
  return nodes.map(({ meta }) => meta?.name ?? '')
}

/** The nodes that match a label selector; all for an empty one. */
export async function nodesBy(session: Session, labelSelector: string): Promise<readonly Node[]> {
  const client = await session.client()
  return listEvery(client, NodeServiceService.listNodes, { labelSelector }, ({ nodes }) => nodes)
}
