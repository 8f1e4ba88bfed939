import { parseSelector } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import type { StateView } from '../../state/index.ts'
import { vmDemand } from '../fixture.ts'
import { restrictToTenantNodes } from './tenant-rules.ts'

it.each([
  ['zone=a', 'zone=ab', { zone: 'ab' }],
  ['zone=a', 'subzone=a', { subzone: 'a' }],
  ['shared', '!shared', {}],
  ['!reserved', '!reserved-too', { reserved: '' }],
  ['shared', 'kind notin (a,shared,b)', {}],
])(
  "the tenant's node selector %s is still enforced when a VM has the similar-looking selector %s",
  (nodeSelector, own, forbiddenNode) => {
    const state = {
      table: () => new Map([['shop', { spec: { nodeSelector } }]]),
    } as unknown as StateView

    const demand = { ...vmDemand({ rules: { nodeSelector: own } }), tenant: 'shop' }

    const restricted = restrictToTenantNodes(state, demand)

    expect(parseSelector(own)(forbiddenNode)).toBe(true)
    expect(parseSelector(restricted.rules.nodeSelector)(forbiddenNode)).toBe(false)
    expect(restrictToTenantNodes(state, restricted)).toBe(restricted)
  },
)
