/** `keelson node witness`: let a node only vote, or make it an ordinary node again. */
import { NodeServiceService, UpdateNodeRequest, UpdateNodeResponse } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { outcomeView, rowView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, toggle } from '../../verb/index.ts'
import { nodeKind } from './kind.ts'

/** `node witness`. */
export const witness = defineVerb({
  name: 'witness',
  summary: 'make a node a witness, which only holds DRBD tiebreakers',
  description:
    'A witness is the third vote for two servers. It gets no VMs, pools or NAT gateways, and ' +
    'does not count as failover capacity.',
  args: { name: argument('name of the node', 'node') },
  flags: { off: toggle('make it an ordinary node again'), ...mutationFlags },
  examples: ['node witness n3', 'node witness n3 --off'],
  async run({ args: { name }, flags: { dryRun, off }, session }) {
    const request = UpdateNodeRequest.fromPartial({ name, dryRun, witness: !off })
    const response = await (await session.client()).call(NodeServiceService.updateNode, request)
    if (!off && !response.node?.spec?.witness)
      throw new KeelsonError('UNIMPLEMENTED', 'upgrade the coordinator to use a witness')
    const json = UpdateNodeResponse.toJSON(response)
    if (dryRun) return session.print(outcomeView(`node/${name}`, 'would be changed', json))
    await session.print(rowView(nodeKind, response.node, json))
  },
})
