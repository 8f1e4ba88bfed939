/** `keelson snapshot`: create, restore and roll back to volume snapshots. */

import { defineNoun } from '../../noun/index.ts'
import { text } from '../../verb/index.ts'
import { snapshotManifest } from '../volume/index.ts'
import { create } from './create.ts'
import { snapshotKind } from './kind.ts'
import { restore } from './restore.ts'
import { rollback } from './rollback.ts'
import { waitForSnapshot } from './wait.ts'

export { snapshotPhase } from './kind.ts'

export const snapshot = defineNoun(
  'manage volume snapshots',
  {
    resource: 'Snapshot',
    kind: snapshotKind,
    example: 'data-monday',
    isTenantOwned: true,
    list: {
      filters: { volume: text('name', 'only snapshots of this volume', { complete: 'volume' }) },
      examples: ['snapshot list', 'snapshot list --volume data', 'snapshot list -o name'],
    },
    show: { summary: 'show a snapshot and its replicas' },
    remove: {
      summary: 'delete a snapshot and its data',
      description:
        'Volumes restored from the snapshot are not affected. Fails while a restore is in progress.',
    },
    wait: waitForSnapshot,
    manifest: snapshotManifest,
  },
  [create, restore, rollback],
)
