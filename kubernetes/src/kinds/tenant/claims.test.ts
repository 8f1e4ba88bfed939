import { expect, it } from 'vitest'
import { sumClaimedStorage } from './claims.ts'

it('sums the storage requests of PVCs, in total and per StorageClass, but only where a quota is set', () => {
  const claim = (storage: string, storageClassName?: string) => ({
    metadata: { name: 'data' },
    spec: { resources: { requests: { storage } }, ...(storageClassName && { storageClassName }) },
  })

  const claims = [claim('1Gi', 'gold'), claim('512Mi'), claim('1Ki', 'silver')]
  const gold = 'gold.storageclass.storage.k8s.io/requests.storage'
  expect(sumClaimedStorage(claims, { 'requests.storage': '0', [gold]: '5Gi' })).toEqual({
    'requests.storage': '1610613760',
    [gold]: '1073741824',
  })
  expect(sumClaimedStorage(claims, {})).toEqual({})
})
