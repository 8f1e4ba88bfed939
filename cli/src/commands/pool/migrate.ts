/** `keelson pool migrate`: empty a pool by migrating its volumes to another pool or class. */

import {
  type ObjectMeta,
  ReplicaPhase,
  type StoragePool,
  type Volume,
  VolumeServiceService,
} from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { isImageCopy } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { listAll } from '../../noun/index.ts'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, required, type Session, text } from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'
import { migrationFlags } from '../volume/index.ts'

/** These concern one volume, so the others are still tried. */
const REFUSALS = ['FAILED_PRECONDITION', 'RESOURCE_EXHAUSTED', 'ABORTED'] as const

/** `pool migrate`. */
export const migrate = defineVerb({
  name: 'migrate',
  summary: 'empty a pool by migrating its volumes to another pool, also while VMs run',
  description:
    'Runs "volume migrate" for one volume after the other, with all of its replicas. After an ' +
    'interruption, run it again. It fails if a volume remains, and gives the reason for each. ' +
    'Cached images in the pool are deleted.',
  args: { name: argument('name of the pool on all nodes, or NODE/NAME', 'pool') },
  flags: {
    pool: required(text('name', 'new pool', { complete: 'pool' })),
    ...migrationFlags,
  },
  examples: [
    'pool migrate slow --pool fast',
    'pool migrate n1/plain --pool vault --class secure --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    if (name.split('/').at(-1) === flags.pool) throw usageError('--pool must name another pool')

    const client = await session.client()
    const migrated: string[] = []
    const refusals: string[] = []
    for (const { name: volume, qualifiedName } of await volumesIn(session, name)) {
      try {
        if (isImageCopy(volume)) {
          await client.call(VolumeServiceService.deleteVolume, {
            name: volume,
            dryRun: flags.dryRun,
          })
          continue
        }

        const { operation, summary, warnings } = await client.call(
          VolumeServiceService.migrateVolume,
          {
            volume: qualifiedName || volume,
            pool: flags.pool,
            replicas: 0,
            encrypted: false,
            nodes: [],
            storageClass: flags.class ?? '',
            bandwidthBytesPerSecond: BigInt(flags.bandwidth ?? 0),
            leaveSnapshots: flags.leaveSnapshots,
            dryRun: flags.dryRun,
          },
        )

        session.progress.note(`volume/${volume}: ${summary}`)
        for (const warning of warnings) session.progress.warn(warning)
        if (operation !== '') await waitForOperation(session, operation)

        migrated.push(volume)
      } catch (error) {
        if (!REFUSALS.some((code) => isCode(error, code))) throw error

        const { details, message } = KeelsonError.from(error)
        refusals.push(`${volume}: ${[message, ...details].join('; ')}`)
      }
    }

    const count = `${migrated.length} of ${migrated.length + refusals.length} volumes`
    const outcome = `${flags.dryRun ? 'would have' : 'has'} ${count} migrated to ${flags.pool}`
    if (refusals.length > 0) {
      throw new KeelsonError('FAILED_PRECONDITION', `pool "${name}" ${outcome}`, {
        details: refusals,
      })
    }

    await session.print(outcomeView(`pool/${name}`, outcome, { volumes: migrated }))
  },
})

async function volumesIn(session: Session, name: string): Promise<readonly ObjectMeta[]> {
  const isMeant = (node = '', pool = ''): boolean => name === pool || name === `${node}/${pool}`
  const pools = await listAll<StoragePool>(session, 'StoragePool', {})
  if (!pools.items.some(({ meta, spec }) => isMeant(spec?.node, meta?.name))) {
    throw new KeelsonError('NOT_FOUND', `pool "${name}" does not exist`)
  }

  const { items } = await listAll<Volume>(session, 'Volume', {})
  return items
    .filter(({ status }) =>
      status?.replicas.some(
        ({ node, phase, pool }) =>
          isMeant(node, pool) && phase !== ReplicaPhase.REPLICA_PHASE_DELETING,
      ),
    )
    .map(({ meta }) => meta!)
}
