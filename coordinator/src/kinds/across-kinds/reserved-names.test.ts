import { expect, it } from 'vitest'
import { createPopulatedWorld } from '../../testing/index.ts'

it('a volume that was created before its name became reserved can still be resized', () => {
  const world = createPopulatedWorld()
  const spec = { sizeBytes: 2 ** 20, storageClass: '', pool: '', replicas: 1, nodes: [] }
  const create = (name: string) =>
    world.run('CreateVolume', name, { name, labels: {}, spec: { ...spec, sourceSnapshot: '' } })

  expect(() => create('all')).toThrow('the volume name "all" is reserved')

  create('old')

  const old = world.state.volumes.get('old')!
  const renamed = { ...old, meta: { ...old.meta, name: 'all' } }
  world.state.apply(
    [
      { kind: 'volume', id: 'old', value: undefined },
      { kind: 'volume', id: 'all', value: renamed },
    ],
    world.state.revision + 1,
  )
  expect(create('all')).toMatchObject({ name: 'all' })
  world.run('ResizeVolume', 'all', { name: 'all', sizeBytes: 2 ** 21 })
  expect(world.state.volumes.get('all')?.spec.sizeBytes).toBe(2 ** 21)
})
