/** Kubernetes' scheduler keeps pods with their replicas on the DRBD of Talos 1.12. */
import { DRIVER } from '@keelson/shared/csi'
import { expect, it } from 'vitest'
import { register, startDriver } from '../../kubernetes/driver.ts'
import { claimOf, podOf } from '../../kubernetes/objects.ts'
import { installTools } from '../../suites/packages.ts'
import { startSimulatedNodes } from '../../talos/simulated-cluster.ts'

it('schedules pods only on nodes that can attach their volumes', async () => {
  installTools(['test/kubernetes'])
  await using stack = new AsyncDisposableStack()
  const driver = stack.use(await startDriver())
  const { apply, kubectl } = driver.kubernetes
  const { directory, port } = driver.keelson

  async function keelson(line: string) {
    const ran = await driver.keelson.keelson(...line.split(' '), '--timeout=5m', '-o', 'json')
    expect(ran.code, ran.stderr).toBe(0)
    return ran.json()
  }

  const addPool = (node: string) =>
    keelson(`pool create fast --node ${node} --kind FILE_THIN --path /pool`)

  const show = (object: string, path: string) =>
    kubectl('get', object, `--output=jsonpath={${path}}`)

  await keelson('cluster settings set node.offline-after=45s')

  const { token } = await keelson('cluster join-token create')
  const options = { directory, server: `127.0.0.1:${port}`, token, moduleVersion: '9.2.16' }
  for (const { name } of await startSimulatedNodes(stack, options)) {
    await register(driver.kubernetes, name)
  }

  for (const node of ['n1', 'n2']) await expect.poll(() => addPool(node)).toBeDefined()

  const data = { name: 'data', mib: 64, storageClass: 'replicated' }
  await apply(claimOf(data), podOf('first', [data]))
  await expect.poll(() => show('pod/first', '.spec.nodeName'), { interval: 3_000 }).not.toBe('')
  expect(await show('pod/first', '.spec.nodeName')).toMatch(/^n[12]$/)
  await kubectl('delete', 'pod/first')

  await kubectl('cordon', 'n1', 'n2')
  await apply(podOf('second', [data]))
  await expect
    .poll(() => show('pod/second', '.status.conditions[0].message'))
    .toMatch(/2 node.*affinity/)

  // A PersistentVolume without a node affinity, as earlier releases created them.
  await keelson('volume create old --size 64MiB --replicas 2')

  const old = { ...data, name: 'old' }
  const spec = {
    accessModes: ['ReadWriteOnce'],
    capacity: { storage: '64Mi' },
    claimRef: { namespace: 'default', name: 'old' },
    csi: { driver: DRIVER, volumeHandle: 'old' },
    storageClassName: 'replicated',
  }

  await apply(
    { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'old' }, spec },
    claimOf(old),
  )
  await expect.poll(() => show('pv/old', '.spec.nodeAffinity')).not.toBe('')
  await apply(podOf('third', [old]))

  // Those two nodes are n3 and the test machine, which has no replica either.
  await expect
    .poll(() => show('pod/third', '.status.conditions[0].message'))
    .toMatch(/2 node.*affinity/)

  const volume = await show('pvc/data', '.spec.volumeName')
  await addPool('n3')
  await expect
    .poll(() => keelson(`volume replica migrate ${volume} --node n1 --to n3`))
    .toBeDefined()
  await expect.poll(() => show('pod/second', '.spec.nodeName')).toBe('n3')
  await expect.poll(() => show('node/n1', '.metadata.labels')).not.toContain(volume)

  expect(await show('pod/third', '.spec.nodeName')).toBe('')
  await kubectl('uncordon', 'n1')
  await expect.poll(() => show('pod/third', '.spec.nodeName')).toBe('n1')
})
