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
  // A Keelson class overrides the built-in class of the same name.
  ['local', { class: 'local', 'csi.storage.k8s.io/fstype': 'xfs' }, 'WaitForFirstConsumer'],
  ['replicated', { replicas: '2' }, 'Immediate'],
  ['silver', undefined, undefined],
])('derives the parameters and binding mode of the StorageClass "%s"', (name, parameters, mode) => {
  const found = desiredStorageClass(name, known)
  expect(found?.parameters).toEqual(parameters)
  expect(found?.volumeBindingMode).toBe(mode)
})
