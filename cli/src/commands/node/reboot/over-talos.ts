/** Reboots Talos nodes through the Talos API. */
import { isTalos } from '@keelson/shared/model'
import type { TalosCluster, TalosLogin, TalosRestart } from '../../../talos/index.ts'
import { type Session, text } from '../../../verb/index.ts'
import { findNode } from '../agent-health.ts'
import type { Rebooter } from './rolling.ts'

/** The flags that select a Talos cluster. */
export const talosLoginFlags = {
  talosconfig: text('file', 'talosconfig file (default: TALOSCONFIG or ~/.talos/config)', {
    complete: 'file',
  }),
  talosContext: text('name', 'talosconfig context (default: --context, or the current one)'),
} as const

/** Reboots the nodes in `restarts`, by their names in Keelson. */
export function createTalosRebooter(restarts: ReadonlyMap<string, TalosRestart>): Rebooter {
  return {
    check: (node, bootId) => restarts.get(node)!.check(bootId),
    restart: (node, bootId, whyNot) => restarts.get(node)!.restart(bootId, whyNot),
    pending: (node) => restarts.get(node)!.pending(),
  }
}

/** Uses the Talos API for the nodes that run Talos, and `other` for the rest. */
export async function withTalosNodes(
  session: Session,
  names: readonly string[],
  login: TalosLogin,
  other: Rebooter,
): Promise<Rebooter> {
  const restarts = new Map<string, TalosRestart>()
  let cluster: TalosCluster | undefined
  for (const name of names) {
    const status = (await findNode(await session.client(), name))?.status
    if (!status || !isTalos(status.os)) continue

    // Loaded on demand, to keep the other node commands fast.
    const { createTalosRestart, openTalosCluster } = await import('../../../talos/index.ts')
    cluster ??= await openTalosCluster(session, login)

    // The agent's connection to a coordinator pod may come from an address of the CNI plugin.
    const address = status.replication?.address || status.transferAddress || status.address
    restarts.set(name, createTalosRestart(cluster, address))
  }

  const talos = createTalosRebooter(restarts)
  const of = (node: string): Rebooter => (restarts.has(node) ? talos : other)
  return {
    check: (node, bootId) => of(node).check(node, bootId),
    restart: (node, bootId, whyNot) => of(node).restart(node, bootId, whyNot),
    pending: async (node) => (await of(node).pending?.(node)) ?? '',
  }
}
