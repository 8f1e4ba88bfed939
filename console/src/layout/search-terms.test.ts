import { expect, it } from 'vitest'
import { parseSearch } from './search-terms.ts'

it.each([
  [' Audit  Log ', { name: 'audit log' }],
  ['cafe', { name: 'cafe' }],
  ['10.1.0.2', { address: '10.1.0.2' }],
  ['FD00::2', { address: 'fd00::2' }],
  ['52:54:00:AB:00:01', { address: '52:54:00:ab:00:01' }],
  ['label:gpu env=Prod', { labelSelector: 'gpu,env=Prod' }],
  ['web Tenant:shop', { name: 'web', tenant: 'shop' }],
])('parses the search text "%s" into a name, address, tenant or label selector', (text, terms) => {
  expect(parseSearch(text)).toEqual({
    name: '',
    address: '',
    tenant: '',
    labelSelector: '',
    ...terms,
  })
})
