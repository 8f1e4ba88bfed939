/** Prometheus metrics of images and volume exports. */
import { importingVms } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { gauge, type Metric } from './exposition.ts'

/** Metrics of images and exports. */
export function imageMetrics(state: StateView): readonly Metric[] {
  const images = [...state.table('image').values()].map(({ meta, status }) => ({
    labels: { image: meta.name, tenant: meta.tenant ?? '' },
    status,
  }))

  return [
    gauge(
      'image_ready',
      'Whether volumes can be created from the image.',
      images.map(({ labels, status }) => ({ labels, value: Number(status.phase === 'Ready') })),
    ),
    gauge(
      'image_size_bytes',
      'Virtual size of the image; 0 until it is known.',
      images.map(({ labels, status }) => ({ labels, value: status.sizeBytes })),
    ),
    gauge('vm_imports', 'VMs whose import from a server is running or waits to be resumed.', [
      { labels: {}, value: importingVms(state).length },
    ]),
    gauge('volume_exports', 'Volumes that are being exported or copied to an image.', [
      { labels: {}, value: state.table('volumeExport').size },
    ]),
  ]
}
