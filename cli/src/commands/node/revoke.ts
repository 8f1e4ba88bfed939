/** `keelson node revoke`: revoke a node's certificate and cut it off from the cluster. */
import { ClusterServiceService, NodePhase, NodeServiceService } from '@keelson/shared/api'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags } from '../../verb/index.ts'
import { findNode } from './agent-health.ts'

/** `node revoke`. */
export const revoke = defineVerb({
  name: 'revoke',
  summary: "revoke a node's certificate and cut it off from the cluster",
  description:
    'Its agent is disconnected, and the other nodes drop its replication and overlay traffic. The ' +
    'node keeps its record and data. It goes Offline, so failover, fencing and replica replacement ' +
    'apply as for any offline node. The dry run names the VMs and volumes that depend on it. ' +
    '"node add --agent-only" readmits it.',
  args: { name: argument('name of the node', 'node') },
  flags: mutationFlags,
  examples: ['node revoke n3 --dry-run', 'node revoke n3'],
  async run({ args: { name }, flags: { dryRun }, session }) {
    const client = await session.client()
    const isOnline = (await findNode(client, name))?.status?.phase === NodePhase.NODE_PHASE_ONLINE
    const check = isOnline
      ? await client.call(NodeServiceService.checkReboot, { name }).catch(() => undefined)
      : undefined

    await client.call(ClusterServiceService.revokeNodeCertificate, { node: name, dryRun })

    // A compromised node must be revoked whatever depends on it, so the check never refuses.
    for (const reason of check?.reasons ?? []) session.progress.warn(reason)

    const outcome = dryRun
      ? 'would be revoked, and the other nodes would drop its replication and overlay traffic'
      : 'revoked; the other nodes drop its replication and overlay traffic'

    await session.print(outcomeView(`node/${name}`, outcome, {}))
  },
})
