/** `keelson node revoke`: revoke a node's certificate and disconnect its agent. */
import { ClusterServiceService } from '@keelson/shared/api'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags } from '../../verb/index.ts'

/** `node revoke`. */
export const revoke = defineVerb({
  name: 'revoke',
  summary: "revoke a node's certificate and disconnect its agent",
  description:
    'The node keeps its record and data. It goes Offline, so failover, fencing and replica ' +
    'replacement apply as for any offline node. With encryption in transit, its WireGuard key is ' +
    'revoked too, which cuts off its replication and overlay traffic. "node add --agent-only" readmits it.',
  args: { name: argument('name of the node', 'node') },
  flags: mutationFlags,
  examples: ['node revoke n3 --dry-run', 'node revoke n3'],
  async run({ args: { name }, flags: { dryRun }, session }) {
    const client = await session.client()
    await client.call(ClusterServiceService.revokeNodeCertificate, { node: name, dryRun })
    await session.print(outcomeView(`node/${name}`, dryRun ? 'would be revoked' : 'revoked', {}))
  },
})
