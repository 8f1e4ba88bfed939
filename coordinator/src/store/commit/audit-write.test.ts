import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createClusterState } from '../../state/index.ts'
import { createMemoryStore, MAX_TRANSACTION_BYTES } from '../index.ts'
import { createAdmission } from './admission.ts'
import { createPipeline } from './pipeline.ts'

it.each([
  { sizeBytes: 100, revision: 1 },
  { sizeBytes: MAX_TRANSACTION_BYTES - 2_000, revision: 2 },
])(
  "an audit entry joins its command's transaction only if it fits: after $sizeBytes bytes it is stored at revision $revision",
  async (sample) => {
    const store = createMemoryStore()
    const pipeline = createPipeline({
      store,
      state: createClusterState(),
      checked: false,
      onFailure: () => undefined,
      auditWrite: () => ({ kind: 'generation', id: 'entry', value: { generation: 1 } }),
    })

    const admission = createAdmission({ clock: createFakeClock(), rng: seededRng(1) })
    const authority = { certificatePem: 'x'.repeat(sample.sizeBytes), privateKeyPem: 'key' }
    await pipeline.submit(
      admission.plain('InitializeCluster', 'test', { clusterId: 'c', authority }),
    )
    expect(await store.get('generation/entry')).toMatchObject({ modRevision: sample.revision })
  },
)
