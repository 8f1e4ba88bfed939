/** Controller that refreshes the phases of VM snapshots. */
import { isVmSnapshotStale } from '../kinds/index.ts'
import { isolate } from './isolation.ts'
import type { OperationDeps } from './operations.ts'

/** Brings the records of VM snapshots in line with their volume snapshots. */
export async function refreshVmSnapshots(deps: OperationDeps): Promise<void> {
  const { admission, pipeline } = deps
  const stale = [...pipeline.state.table('vmSnapshot').values()].filter((snapshot) =>
    isVmSnapshotStale(pipeline.state, snapshot),
  )

  await Promise.all(
    stale.map(({ meta: { name } }) =>
      isolate(deps, `vm-snapshot/${name}`, () =>
        pipeline.submit(admission.plain('RefreshVmSnapshot', 'controller/vm-snapshots', { name })),
      ),
    ),
  )
}
