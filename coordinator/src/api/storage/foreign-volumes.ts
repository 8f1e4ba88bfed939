/** The gRPC handlers that list, adopt and delete foreign volumes. */
import type { VolumeServiceService } from '@keelson/shared/api'
import { foreignCopyCodec, foreignVolumeCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { type ForeignVolume, flatName } from '@keelson/shared/model'
import {
  adoptVolumeCommand,
  chooseCopiesToDelete,
  chooseCopyToAdopt,
  findForeignVolume,
  foreignVolumesOf,
  type LocatedCopy,
  volumes,
} from '../../kinds/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted } from '../resource.ts'
import type { CurrentTerm, Term } from '../term.ts'

/** What the nodes have found just now. */
interface Search {
  readonly copies: readonly LocatedCopy[]
  readonly volumes: readonly ForeignVolume[]
  /** Where the search has failed. */
  readonly problems: readonly string[]
}

/** A part of VolumeService. */
export function foreignVolumeHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof VolumeServiceService> {
  return {
    async listForeignVolumes(_, context) {
      requireReadAccess(context)

      const found = await search(current())
      return {
        foreignVolumes: found.volumes.map(foreignVolumeCodec.write),
        problems: [...found.problems],
      }
    },

    async adoptVolume(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const found = await search(term)
      const source = findForeignVolume(found.volumes, request.source, found.problems)
      const chosen = chooseCopyToAdopt(source, request)

      const storageName = flatName(request.name)
      const isNameTaken = found.copies.some((one) => one.holdsName && one.name === storageName)
      const copy = { ...chosen, uid: source.uid, name: source.name, isNameTaken }
      const command = adoptVolumeCommand(term.admission, actor, { ...request, copy })
      const committed = await term.pipeline.submit(command)
      return {
        volume: presentCommitted(term, volumes, request.name, committed),
        operation: request.dryRun ? '' : (committed.outcome.operation ?? ''),
        copy: foreignCopyCodec.write(chosen),
      }
    },

    async deleteForeignVolume(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const found = await search(term)
      const source = findForeignVolume(found.volumes, request.source, found.problems)
      const copies = chooseCopiesToDelete(term.pipeline.state, source, request)

      const { name, uid } = source
      const nodes = [...new Set(copies.map(({ node }) => node))]
      await submit('DeleteForeignVolume', { uid, name, nodes, dryRun: request.dryRun })
      if (!request.dryRun) await deleteOn(term, nodes, source)
      return { foreignVolume: foreignVolumeCodec.write({ ...source, copies }) }
    },
  }
}

async function search({ dispatcher, pipeline }: Term): Promise<Search> {
  const pools = [...pipeline.state.pools.values()].filter(
    ({ spec }) => !pipeline.state.nodes.get(spec.node)?.status.simulated,
  )

  const problems: string[] = []
  const copies: LocatedCopy[] = []
  const asked = [...Map.groupBy(pools, ({ spec }) => spec.node)].map(async ([node, own]) => {
    const answer = await dispatcher.foreignData(node, {})
    problems.push(...answer.problems.map((problem) => `${node}: ${problem}`))

    for (const copy of answer.copies) {
      const pool = own.find(({ meta }) => meta.uid === copy.poolUid)?.meta.name
      if (pool !== undefined) copies.push({ ...copy, node, pool })
    }
  })

  await Promise.all(asked)
  const found = foreignVolumesOf(pipeline.state, copies)
  await pipeline.settled()
  return { copies, volumes: found, problems: problems.sort() }
}

async function deleteOn(
  { dispatcher }: Term,
  nodes: readonly string[],
  { name, uid }: ForeignVolume,
): Promise<void> {
  const asked = nodes.map(async (node) => {
    const { problems } = await dispatcher.foreignData(node, { deleteUid: uid })
    return problems.map((problem) => `${node}: ${problem}`)
  })

  const details = (await Promise.all(asked)).flat()
  if (details.length === 0) return
  throw new KeelsonError('FAILED_PRECONDITION', `copies of "${name}" may be left`, { details })
}
