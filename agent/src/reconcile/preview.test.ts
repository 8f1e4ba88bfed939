import { expect, it } from 'vitest'
import { simulateBridges } from '../networks/bridges/index.ts'
import { planItems } from './preview.ts'

it('the reconcile preview lists planned steps and errors, and ignores item kinds that have no driver', async () => {
  const spec = { name: 'br-lan', ports: [], datapath: 'System' }
  const item = { kind: 'bridge', uid: 'u1', intent: 'Present', spec } as const
  const driver = simulateBridges(['eno1'])
  const wanted = [
    item,
    { ...item, uid: 'u2', intent: 'Absent' as const },
    { ...item, uid: 'u3', spec: { ...spec, name: 'a b' } },
    { ...item, uid: 'u4', kind: 'teapot' },
  ]

  const planned = await planItems(driver, wanted)
  expect(planned.map(({ next, wanted: { uid } }) => [uid, next])).toMatchObject([
    ['u1', { type: 'Make' }],
    ['u2', { phase: 'Absent' }],
    [
      'u3',
      { phase: 'Failed', message: 'bridge refused: name "a b" is not a valid interface name' },
    ],
  ])
  expect(await planItems(driver, [item])).toMatchObject([{ next: { type: 'Make' } }])
})
