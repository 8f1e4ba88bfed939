/** Controller that refreshes the phases of VM snapshots. */
import { isVmSnapshotStale } from '../kinds/index.ts'
import { isolate } from './isolation.ts'
import type { OperationParts } from './operations.ts'

/** Brings the records of VM snapshots in line with their volume snapshots. */
export async function refreshVmSnapshots(parts: OperationParts): Promise<void> {
  const { admission, pipeline } = parts
  const stale = [...pipeline.state.table('vmSnapshot').values()].filter((snapshot) =>
    isVmSnapshotStale(pipeline.state, snapshot),
  )
  await Promise.all(
    stale.map(({ meta: { name } }) =>
      isolate(parts, `vm-snapshot/${name}`, () =>
        pipeline.submit(admission.plain('RefreshVmSnapshot', 'controller/vm-snapshots', { name })),
      ),
    ),
  )
}
