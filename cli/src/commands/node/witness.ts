/** `keelson node update`: let a node only vote, or make it an ordinary node again. */
import { NodeServiceService, UpdateNodeRequest, UpdateNodeResponse } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { outcomeView, rowView } from '../../resource/index.ts'
import {
  argument,
  choice,
  defineVerb,
  mutationFlags,
  required,
  type Session,
  toggle,
} from '../../verb/index.ts'
import { nodeKind } from './kind.ts'

const NAME = { name: argument('name of the node', 'node') }

/** `node update`. */
export const update = defineVerb({
  name: 'update',
  summary: 'make a node a witness, which only holds DRBD tiebreakers, or a regular node',
  description:
    'A witness is the third vote for two servers. It gets no VMs, pools or NAT gateways, and ' +
    'does not count as failover capacity.',
  args: NAME,
  flags: { role: required(choice(['regular', 'witness'], 'role of the node')), ...mutationFlags },
  examples: ['node update n3 --role witness', 'node update n3 --role regular'],
  run: ({ args, flags, session }) =>
    setWitness(session, args.name, flags.role === 'witness', flags.dryRun),
})

/** `node witness`, the former spelling. */
export const witness = defineVerb({
  name: 'witness',
  hidden: true,
  summary: 'make a node a witness; see node update',
  args: NAME,
  flags: { off: toggle('make it an ordinary node again'), ...mutationFlags },
  examples: ['node witness n3', 'node witness n3 --off'],
  run: ({ args, flags, session }) => setWitness(session, args.name, !flags.off, flags.dryRun),
})

async function setWitness(
  session: Session,
  name: string,
  witness: boolean,
  dryRun: boolean,
): Promise<void> {
  const request = UpdateNodeRequest.fromPartial({ name, dryRun, witness })
  const response = await (await session.client()).call(NodeServiceService.updateNode, request)
  if (witness && !response.node?.spec?.witness) {
    throw new KeelsonError('UNIMPLEMENTED', 'upgrade the coordinator to use a witness')
  }

  const json = UpdateNodeResponse.toJSON(response)
  if (dryRun) return session.print(outcomeView(`node/${name}`, 'would be changed', json))

  await session.print(rowView(nodeKind, response.node, json))
}
