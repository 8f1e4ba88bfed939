import { expect, it } from 'vitest'
import { findForeignServer } from './group-owner.ts'

const service = { name: 'cozystack-api', namespace: 'cozy-system' }
const object = (group: string, by?: typeof service) => ({
  metadata: { name: `v1alpha1.${group}` },
  spec: { group, ...(by && { service: by }) },
})

it('detects that another API server already serves the apps API group through an APIService', () => {
  const group = 'apps.cozystack.io'
  expect(findForeignServer([object(group), object('core.cozystack.io', service)], group)).toBe(
    undefined,
  )
  expect(findForeignServer([object(group, service)], group)).toMatchObject({
    object: { kind: 'APIService', metadata: { name: 'v1alpha1.apps.cozystack.io' } },
    service: 'cozy-system/cozystack-api',
  })
})
