/** Controller that ends expired dual-primary attachments and finishes deferred detaches. */
import { isDetaching, type Volume } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { type Admission, abandonedAttachment, expiredAttachment } from '../kinds/index.ts'
import { createSelection } from '../state/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { type IsolationDeps, submitInBatches } from './isolation.ts'

/** What the controller needs. */
export interface AttachmentDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
}

/** Volumes per transaction; each writes its record, an event and its nodes' generations. */
const VOLUMES_PER_COMMAND = 8

const shared = createSelection(({ status: { attachments = [] } }: Volume) =>
  attachments.some(({ expiresAt }) => expiresAt !== undefined),
)

const detaching = createSelection(isDetaching)

/** Ends second attachments that have expired, that a VM has released, or whose node is lost. */
export async function expireAttachments(deps: AttachmentDeps): Promise<void> {
  const { admission, clock, pipeline } = deps
  const names: string[] = []
  for (const volume of shared(pipeline.state.volumes)) {
    const now = clock.now()
    const due = expiredAttachment(volume, now) ?? abandonedAttachment(pipeline.state, volume, now)
    if (due) names.push(volume.meta.name)
  }

  await submitInBatches(deps, names, {
    size: VOLUMES_PER_COMMAND,
    subjectOf: (name) => `volume/${name}`,
    commandOf: (volumes) =>
      admission.plain('ExpireAttachments', 'controller/attachments', { volumes }),
  })

  const released = detaching(pipeline.state.volumes).map(({ meta }) => meta.name)
  await submitInBatches(deps, released, {
    size: VOLUMES_PER_COMMAND,
    subjectOf: (name) => `volume/${name}`,
    commandOf: (volumes) =>
      admission.plain('FinishDetaches', 'controller/attachments', { volumes }),
  })
}
