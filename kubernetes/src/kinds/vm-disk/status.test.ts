import { Volume, VolumePhase } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { cdiImportProgress, diskReadyCondition } from './status.ts'

const volume = (phase: VolumePhase) => Volume.fromPartial({ status: { phase } })
const { VOLUME_PHASE_DEGRADED, VOLUME_PHASE_FAILED, VOLUME_PHASE_PENDING, VOLUME_PHASE_READY } =
  VolumePhase

it.each([
  [VOLUME_PHASE_READY, undefined, 'True', ''],
  [VOLUME_PHASE_PENDING, undefined, 'False', 'its replicas are being created'],
  [VOLUME_PHASE_DEGRADED, undefined, 'False', 'some of its replicas are offline or not up to date'],
  [VOLUME_PHASE_FAILED, undefined, 'False', 'none of its replicas is usable'],
  [VOLUME_PHASE_READY, { reason: 'Filling', message: 'half' }, 'False', 'half'],
])(
  'a VMDisk is Ready only if its volume is ready and no work, such as an import, is pending',
  (phase, waiting, status, message) => {
    expect(diskReadyCondition(volume(phase), waiting)).toMatchObject({
      type: 'Ready',
      status,
      message,
    })
  },
)

it('reports the progress and errors of a CDI import', () => {
  const filling = (status: object) =>
    cdiImportProgress({ metadata: { name: 'root', namespace: 'shop' }, status })

  expect([cdiImportProgress(undefined), filling({ phase: 'Succeeded' })]).toEqual([
    undefined,
    undefined,
  ])
  expect(filling({})).toBe('DataVolume shop/root is being filled: Pending')
  const conditions = [{ type: 'Running', status: 'False', message: '404 Not Found' }]
  expect(filling({ phase: 'ImportInProgress', progress: '12%', conditions })).toBe(
    'DataVolume shop/root is being filled: ImportInProgress, 12%, 404 Not Found',
  )
})
