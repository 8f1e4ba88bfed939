/** `keelson volume foreign`: list and delete the volume data that no record describes. */
import {
  copyAgeToJSON,
  DeleteForeignVolumeResponse,
  type ForeignCopy,
  type ForeignVolume,
  ListForeignVolumesResponse,
  VolumeServiceService,
} from '@keelson/shared/api'
import { formatSize } from '@keelson/shared/model'
import { type Column, enumLabel, renderTable } from '../../output/index.ts'
import { listJson, outcomeView, requireResponseField } from '../../resource/index.ts'
import {
  argument,
  defineGroup,
  defineVerb,
  mutationFlags,
  type Session,
  text,
  toggle,
  type VerbGroup,
} from '../../verb/index.ts'
import { approve, yesFlag } from '../cluster/lifecycle/prompts.ts'

/** Names a foreign volume. */
export const sourceArgument = argument('name or UID of the foreign volume')

interface Row {
  readonly volume: ForeignVolume
  readonly copy: ForeignCopy
}

const columns: readonly Column<Row>[] = [
  { title: 'NAME', cell: ({ volume }) => volume.name },
  { title: 'POOL', cell: ({ copy }) => `${copy.node}/${copy.pool}` },
  { title: 'COPY', cell: ({ copy }) => ageOf(copy) },
  { title: 'SIZE', cell: ({ copy }) => formatSize(Number(copy.sizeBytes)) },
  { title: 'USED', cell: ({ copy }) => formatSize(Number(copy.allocatedBytes)) },
  { title: 'ADOPTED AS', cell: ({ volume }) => volume.adoptedAs },
  { title: 'UID', cell: ({ volume }) => volume.uid },
  { title: 'GENERATION', cell: ({ copy }) => copy.generation, wide: true },
  { title: 'SNAPSHOTS', cell: ({ copy }) => String(copy.snapshots), wide: true },
  { title: 'IN USE BY', cell: ({ copy }) => copy.holder, wide: true },
]

/** Such as "newest". */
export function ageOf({ age }: ForeignCopy): string {
  return enumLabel(copyAgeToJSON(age), 'COPY_AGE_').toLowerCase()
}

/** Asks the nodes, and warns of those that could not be searched. */
export async function searchNodes(session: Session): Promise<ListForeignVolumesResponse> {
  const client = await session.client()
  session.progress.show('searching the pools')

  const response = await client.call(VolumeServiceService.listForeignVolumes, {}, SEARCH_MS)
  session.progress.clear()
  for (const problem of response.problems) session.progress.warn(`not searched: ${problem}`)
  return response
}

/** Longer than the coordinator waits for a node. */
export const SEARCH_MS = 330_000

const list = defineVerb({
  name: 'list',
  summary: 'list foreign volumes, and say which copy is newest',
  description:
    "The nodes read each copy's DRBD metadata. A copy is undecided if the copies have diverged, " +
    'or if one of the replicas was not found.',
  examples: ['volume foreign list', 'volume foreign list -o wide'],
  async run({ session }) {
    const response = await searchNodes(session)
    const { foreignVolumes } = response
    const rows = foreignVolumes.flatMap((volume) => volume.copies.map((copy) => ({ volume, copy })))
    await session.print({
      json: listJson('foreignVolumes', ListForeignVolumesResponse.toJSON(response)),
      names: foreignVolumes.map(({ uid }) => uid),
      human: (style) => renderTable(columns, rows, style),
    })

    for (const { doubt, name } of foreignVolumes) {
      if (doubt !== '') session.progress.warn(`${name}: ${doubt}`)
    }
  },
})

const remove = defineVerb({
  name: 'delete',
  summary: 'delete the copies of a foreign volume, with their snapshots',
  description: 'Adopt the volume and check its data first. This frees the space of its copies.',
  args: { source: sourceArgument },
  flags: {
    node: text('name', "delete only this node's copy", { complete: 'node' }),
    force: toggle('delete data that no adopted volume has'),
    yes: yesFlag,
    ...mutationFlags,
  },
  examples: ['volume foreign delete shop--db --dry-run', 'volume foreign delete old --force --yes'],
  async run({ args: { source }, flags, session }) {
    const client = await session.client()
    const { deleteForeignVolume } = VolumeServiceService
    const request = { source, node: flags.node ?? '', force: flags.force, dryRun: true }
    const planned = await client.call(deleteForeignVolume, request, SEARCH_MS)
    const { copies, name, uid } = requireResponseField(planned.foreignVolume, `"${source}"`)
    const plan = copies.map(
      (copy) =>
        `Delete the ${ageOf(copy)} copy of ${name} in ${copy.node}/${copy.pool}, with ${copy.snapshots} snapshot(s).`,
    )
    if (!(await approve(session, plan, flags))) return

    const confirmed = { ...request, source: uid, dryRun: false }
    const response = await client.call(deleteForeignVolume, confirmed, SEARCH_MS)
    const outcome = `deleted on ${copies.map(({ node }) => node).join(', ')}`
    const json = DeleteForeignVolumeResponse.toJSON(response)
    await session.print(outcomeView(`foreign volume ${name}`, outcome, json))
  },
})

/** `volume foreign`. */
export const foreign: VerbGroup = defineGroup('foreign', 'manage data that no record describes', [
  list,
  remove,
])
