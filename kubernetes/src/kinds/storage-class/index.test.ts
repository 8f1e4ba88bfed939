import { StorageClass } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { desiredStorageClass } from './index.ts'

const known = new Map(
  ['gold', 'local'].map((name) => [
    name,
    StorageClass.fromPartial({
      meta: { name },
      spec: { replicas: name === 'gold' ? 3 : 1, filesystem: 'xfs' },
    }),
  ]),
)

it.each([
  ['gold', { class: 'gold', 'csi.storage.k8s.io/fstype': 'xfs' }, 'Immediate'],
  // One of Keelson's own says more than the name does.
  ['local', { class: 'local', 'csi.storage.k8s.io/fstype': 'xfs' }, 'WaitForFirstConsumer'],
  ['replicated', { replicas: '2' }, 'Immediate'],
  ['silver', undefined, undefined],
])('knows what "%s" means', (name, parameters, mode) => {
  const found = desiredStorageClass(name, known)
  expect(found?.parameters).toEqual(parameters)
  expect(found?.volumeBindingMode).toBe(mode)
})
