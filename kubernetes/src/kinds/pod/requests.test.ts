import { expect, it } from 'vitest'
import { type FullPod, placedPod, sumPodRequests } from './requests.ts'

const GIB = 2 ** 30
const container = (cpu: string, memory: string, restartPolicy?: string) => ({
  resources: { requests: { cpu, memory } },
  ...(restartPolicy && { restartPolicy }),
})

const pod = (spec: Partial<FullPod['spec']>, phase = 'Running') =>
  placedPod({
    metadata: { name: 'x' },
    status: { phase },
    spec: {
      nodeName: 'n1',
      containers: [container('250m', '1Gi'), container('1', '1Gi')],
      ...spec,
    },
  })

it.each([
  ['the sum of all containers', {}, 1_250, 2 * GIB],
  ['the largest init container', { initContainers: [container('3', '1Gi')] }, 3_000, 2 * GIB],
  ['sidecars in addition', { initContainers: [container('1', '1Gi', 'Always')] }, 2_250, 3 * GIB],
  ['pod-level requests', { resources: { requests: { cpu: '2' } } }, 2_000, 2 * GIB],
  ['the runtime overhead', { overhead: { memory: '1Gi' } }, 1_250, 3 * GIB],
])("a pod's CPU and memory requests take into account %s", (_, spec, cpuMillis, memoryBytes) => {
  expect(pod(spec).use).toEqual({ cpuMillis, memoryBytes })
})

it("does not count the resource requests of a finished pod towards its node's usage", () => {
  expect(pod({}).node).toBe('n1')
  expect(pod({}, 'Succeeded').node).toBeUndefined()
})

it("rounds up the sum of the pods' resource requests, so that small changes do not alter the total", () => {
  expect(sumPodRequests([])).toBeUndefined()
  const use = { cpuMillis: 130, memoryBytes: GIB + 1 }
  expect(sumPodRequests([use, use])).toEqual({
    cpuMillis: 300,
    memoryBytes: 2 * GIB + 64 * 2 ** 20,
  })
})
