import { expect, it } from 'vitest'
import { type AppEvidence, findNotReadyCause, type Pod, withOperatorWarnings } from './causes.ts'

const NONE: AppEvidence = {
  claims: [],
  desired: [],
  objects: [],
  pods: [],
  quotas: [],
  warnings: [],
}

const metadata = { name: 'db-1', uid: '1' }
const pod = (status: NonNullable<Pod['status']>): Pod => ({ metadata, status })

it('reports a PVC without a StorageClass, rather than the pod waiting for it, as the reason why an app is not ready', () => {
  const conditions = [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }]
  const pods = [pod({ phase: 'Pending', conditions })]
  const claims = [{ metadata, status: { phase: 'Pending' } }]
  expect(findNotReadyCause({ ...NONE, pods })?.reason).toBe('Unschedulable')
  expect(findNotReadyCause({ ...NONE, claims, pods })?.message).toContain('no default StorageClass')
})

it('reports an OOM-killed pod as the reason why an app is not ready, unless another pod is running', () => {
  const state = { terminated: { exitCode: 137, reason: 'OOMKilled' } }
  const failed = pod({ phase: 'Failed', containerStatuses: [{ name: 'server', state }] })
  expect(findNotReadyCause({ ...NONE, pods: [failed] })?.message).toContain('runs out of memory')
  expect(findNotReadyCause({ ...NONE, pods: [failed, pod({ phase: 'Running' })] })).toBeUndefined()
})

it("adds the operator's last warning to an app's not-ready message, unless the app has been ready since that warning", () => {
  const [kind, lastTimestamp] = ['OpenSearchCluster', '2030-01-31T12:00:00Z']
  const involvedObject = { ...metadata, kind }
  const evidence = {
    ...NONE,
    objects: [{ apiVersion: 'opensearch.opster.io/v1', kind, metadata }],
    warnings: [{ involvedObject, lastTimestamp, message: 'Failed to Resize', metadata }],
  }

  const cause = { reason: 'Progressing', message: '2 of 3' }
  expect(withOperatorWarnings(cause, evidence, Date.parse(lastTimestamp)).message).toBe(
    '2 of 3; last warning of OpenSearchCluster db-1: Failed to Resize',
  )
  expect(withOperatorWarnings(cause, evidence, Date.parse(lastTimestamp) + 1)).toEqual(cause)
})

it('reports an exhausted quota as the reason why an app is not ready only while the app lacks a replica', () => {
  const status = { hard: { 'limits.memory': '1Gi' }, used: { 'limits.memory': '768Mi' } }
  const causeWith = (instances: number) =>
    findNotReadyCause({
      ...NONE,
      desired: [{ metadata, spec: { instances, resources: { limits: { memory: '512Mi' } } } }],
      pods: [pod({ phase: 'Running' })],
      quotas: [{ metadata: { name: 'tenant' }, status }],
    })

  expect(causeWith(1)).toBeUndefined()
  expect(causeWith(2)?.message).toBe(
    'the next replica needs 512Mi of limits.memory, but 768Mi of 1Gi in quota tenant is used',
  )
})
