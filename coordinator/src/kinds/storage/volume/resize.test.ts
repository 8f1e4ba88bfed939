/** Resizes on a model cluster. The golden scripts `volume-resize*.txt` have the plain cases. */
import { expect, it } from 'vitest'
import { prepareCluster } from '../../../testing/operations/index.ts'

it('a healed volume grows although its old replica still awaits deletion on an offline node', async () => {
  const cluster = await prepareCluster({ prepare: ['volume create filler --nodes b --size 90GiB'] })
  const volume = () => cluster.state.volumes.get('v')!
  await cluster.script('node offline b')
  cluster.wait(60)
  expect(volume().status.replicas).toContainEqual(
    expect.objectContaining({ node: 'b', phase: 'Deleting' }),
  )

  await cluster.script('volume resize v --size 95GiB')
  cluster.settle()

  expect(volume().status.actualSizeBytes).toBe(95 * 2 ** 30)
})
