/** `keelson volume adopt`: create a volume from foreign data. */
import { AdoptVolumeResponse, GetVolumeResponse, VolumeServiceService } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import {
  defineVerb,
  mutationFlags,
  type Session,
  text,
  toggle,
  waitFlags,
  wholeNumber,
} from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'
import { ageOf, SEARCH_MS, searchNodes, sourceArgument } from './foreign.ts'
import { volumeKind } from './kind.ts'

/** `volume adopt`. */
export const adopt = defineVerb({
  name: 'adopt',
  summary: 'create a volume from the newest copy of a foreign volume',
  description:
    '"volume foreign list" shows the candidates. The copies stay unchanged until you delete them. ' +
    'A volume that a restore has parted from its data is filled again, under its name.',
  args: { source: sourceArgument },
  flags: {
    name: text('name', "name of the new volume (default: the foreign volume's)"),
    tenant: text('name', 'tenant that owns the new volume'),
    node: text('name', "use this node's copy (default: the newest)", { complete: 'node' }),
    class: text('name', 'storage class of the new volume', { complete: 'class' }),
    replicas: wholeNumber('count', 'number of replicas (default: as for volume create)', [1, 8]),
    force: toggle('use a copy that is older, inconsistent or in use'),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'volume adopt data --dry-run',
    'volume adopt shop--db --name db --tenant shop',
    'volume adopt data --node n2 --name data-n2 --replicas 1',
  ],
  async run({ args: { source }, flags, session }) {
    const client = await session.client()
    const request = {
      source,
      name: flags.name ?? (await defaultName(session, source)),
      tenant: flags.tenant ?? '',
      node: flags.node ?? '',
      storageClass: flags.class ?? '',
      replicas: flags.replicas ?? 0,
      force: flags.force,
      dryRun: flags.dryRun,
    }

    const response = await client.call(VolumeServiceService.adoptVolume, request, SEARCH_MS)
    const copy = requireResponseField(response.copy, `"${source}"`)
    const name = response.volume?.meta?.name ?? request.name
    const origin = `from the ${ageOf(copy)} copy, in ${copy.node}/${copy.pool}`
    if (flags.dryRun || !flags.wait) {
      const outcome = `${flags.dryRun ? 'would be' : 'is being'} adopted ${origin}`
      const json = AdoptVolumeResponse.toJSON(response)
      return session.print(outcomeView(`volume/${name}`, outcome, json))
    }

    session.progress.note(`adopting ${source} ${origin}`)
    await waitForOperation(session, response.operation)

    const after = await client.call(VolumeServiceService.getVolume, { name })
    const volume = requireResponseField(after.volume, `volume "${name}"`)
    await session.print(rowView(volumeKind, volume, GetVolumeResponse.toJSON(after)))
    session.progress.note(`After checking its data: keelson volume foreign delete ${source}`)
  },
})

/** A tenant of the same name may be another customer, so the data is never given to it unasked. */
async function defaultName(session: Session, source: string): Promise<string> {
  const { foreignVolumes } = await searchNodes(session)
  const found = foreignVolumes.find(({ name, uid }) => [name, uid].includes(source))
  if (!found) return source
  if (found.formerVolume !== '') return found.formerVolume

  const [tenant, ...rest] = found.name.split('--')
  if (rest.length === 0) return found.name
  throw usageError(
    `${found.name} belonged to a tenant, so it needs --name`,
    `keelson volume adopt ${source} --name ${rest.join('--')} --tenant ${tenant}`,
  )
}
