/** `keelson volume migrate`: change a volume's pool, class or replica count. */

import { MigrateVolumeResponse, VolumeServiceService } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  mutationFlags,
  sizeBytes,
  text,
  texts,
  toggle,
  waitFlags,
  wholeNumber,
} from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'
import { volumeKind } from './kind.ts'

/** The flags that `pool migrate` has too. */
export const migrationFlags = {
  class: text('name', 'new storage class, with its pool and replica count', { complete: 'class' }),
  bandwidth: sizeBytes('limit of the copy in bytes per second, such as 100MiB', 'rate'),
  leaveSnapshots: toggle(
    'accept that snapshots stay in the old pool, and scheduled ones are deleted',
  ),
  ...mutationFlags,
}

/** `volume migrate`. */
export const migrate = defineVerb({
  name: 'migrate',
  summary: "change a volume's pool, class or replica count, also while its VM runs",
  description:
    'The data is copied to new replicas unless the current ones can stay. A libvirt VM keeps ' +
    'running, apart from a short pause at the end. Any other volume must be unused. The ' +
    'operation can be cancelled until the copy is complete.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    pool: text('name', 'new pool', { complete: 'pool' }),
    replicas: wholeNumber('count', 'new number of replicas', [1, 8]),
    encrypted: toggle('use only encrypted pools from now on'),
    node: texts('name', 'node of a new replica; repeat for each (default: the current nodes)', {
      complete: 'node',
    }),
    ...migrationFlags,
    ...waitFlags,
  },
  examples: [
    'volume migrate data --pool fast',
    'volume migrate data --replicas 3 --bandwidth 100MiB',
    'volume migrate data --class secure --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    const {
      class: storageClass = '',
      dryRun,
      encrypted,
      node: nodes,
      pool = '',
      replicas = 0,
    } = flags
    if (!storageClass && !pool && !replicas && !encrypted && nodes.length === 0) {
      throw usageError('name a change: --pool, --class, --replicas, --encrypted or --node')
    }

    const client = await session.client()
    const response = await client.call(VolumeServiceService.migrateVolume, {
      volume: name,
      storageClass,
      pool,
      replicas,
      encrypted,
      nodes: [...nodes],
      bandwidthBytesPerSecond: BigInt(flags.bandwidth ?? 0),
      leaveSnapshots: flags.leaveSnapshots,
      dryRun,
    })

    const { operation, summary, warnings } = response
    for (const warning of warnings) session.progress.warn(warning)

    if (operation === '' || !flags.wait) {
      const outcome = dryRun ? 'would be migrated' : operation ? 'is being migrated' : 'is migrated'
      return session.print(
        outcomeView(
          `volume/${name}`,
          `${outcome}: ${summary}`,
          MigrateVolumeResponse.toJSON(response),
        ),
      )
    }

    await waitForOperation(session, operation)

    const after = await client.call(VolumeServiceService.getVolume, { name })
    const volume = requireResponseField(after.volume, `volume "${name}"`)
    await session.print(
      rowView(volumeKind, volume, MigrateVolumeResponse.toJSON({ ...response, volume })),
    )
  },
})
