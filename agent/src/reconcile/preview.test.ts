import { expect, it } from 'vitest'
import { simulatedMakers } from '../drivers/index.ts'
import { planItems } from './preview.ts'

it('says what would be done, what is wrong, and nothing of kinds that nobody makes', async () => {
  const spec = { name: 'br-lan', ports: [], datapath: 'System' }
  const item = { kind: 'bridge', uid: 'u1', intent: 'Present', spec } as const
  const makers = simulatedMakers(['eno1'])
  const wanted = [
    item,
    { ...item, uid: 'u2', intent: 'Absent' as const },
    { ...item, uid: 'u3', spec: { ...spec, name: 'a b' } },
    { ...item, uid: 'u4', kind: 'teapot' },
  ]
  const planned = await planItems(makers, wanted)
  expect(planned.map(({ next, wanted: { uid } }) => [uid, next])).toMatchObject([
    ['u1', { type: 'Make' }],
    ['u2', { phase: 'Absent' }],
    ['u3', { phase: 'Failed', message: 'bridge refused: "a b" is not a valid interface name' }],
  ])
  expect(await planItems(makers, [item])).toMatchObject([{ next: { type: 'Make' } }])
})
