import { afterAll, beforeAll, expect, it } from 'vitest'
import { until } from '../programs/index.ts'
import { type ControlPlane, startControlPlane } from './control-plane.ts'

let kubernetes: ControlPlane
beforeAll(async () => {
  kubernetes = await startControlPlane({ kwok: true })
})
afterAll(() => kubernetes?.[Symbol.asyncDispose]())

it('the Kubernetes control plane of the tests still runs a pod after each of its components was killed', async () => {
  const { apply, kill, kubectl } = kubernetes
  const annotations = { 'kwok.x-k8s.io/node': 'fake' }
  await apply({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'n1', annotations } })

  const parts = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kwok']
  const restarts = await Promise.all(parts.map((part) => kill(part as 'etcd')))
  await expect(kubectl('get', 'nodes')).rejects.toThrow('refused')
  for (const restart of restarts) restart()

  await until('the API server', () => kubectl('get', 'node', 'n1').catch(() => undefined))

  const containers = [{ name: 'app', image: 'app' }]
  await apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'app' }, spec: { containers } })
  await kubectl('wait', '--for=condition=Ready', 'pod/app', '--timeout=5m')
  expect(await kubectl('get', 'pod', 'app', '--output', 'jsonpath={.spec.nodeName}')).toBe('n1')
})
