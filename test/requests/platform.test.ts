/** The cluster status, reboot checks and shutdowns with the Kubernetes of `platform install`. */
import { FailureOutcome, type GetClusterStatusResponse } from '@keelson/shared/api'
import type { CallContext } from '@keelson/shared/grpc'
import { PLATFORM_READY_LABEL, PLATFORM_ROLE_LABEL } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { layerHandlers } from '../../coordinator/src/api/apps/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'

function report({ call, state }: TestCluster, name: string, bootId?: string): Promise<unknown> {
  const setLabels = {
    [PLATFORM_ROLE_LABEL]: 'control-plane',
    [PLATFORM_READY_LABEL]: bootId ?? state.nodes.get(name)!.status.bootId,
  }

  return call('UpdateNode', { name, setLabels })
}

async function kubernetesStatus({ call }: TestCluster): Promise<unknown[]> {
  const { status } = (await call('GetClusterStatus', {
    withFailureTolerance: true,
  })) as GetClusterStatusResponse

  const reasons = status!.findings
    .map(({ reason }) => reason)
    .filter((one) => /^Kubernetes/.test(one))

  return [status!.failureTolerance!.kubernetes?.outcome, ...reasons]
}

it("refuses a reboot that would cost Kubernetes' quorum", async () => {
  await using cluster = await startCluster({ nodeCount: 3 })
  const check = (name: string) => cluster.call('CheckReboot', { name })
  expect(await kubernetesStatus(cluster)).toEqual([undefined])

  await report(cluster, 'n0')
  expect(await kubernetesStatus(cluster)).toEqual([FailureOutcome.FAILURE_OUTCOME_STOPS])
  expect(await check('n0')).toMatchObject({ safe: true })

  for (const name of ['n1', 'n2']) await report(cluster, name)
  expect(await kubernetesStatus(cluster)).toEqual([FailureOutcome.FAILURE_OUTCOME_SURVIVES])
  expect(await check('n0')).toMatchObject({ safe: true })

  await report(cluster, 'n1', 'an-earlier-boot')
  expect(await kubernetesStatus(cluster)).toEqual([
    FailureOutcome.FAILURE_OUTCOME_STOPS,
    'KubernetesNodeNotReady',
  ])
  expect(await check('n0')).toMatchObject({
    reasons: [expect.stringContaining('bring Kubernetes on n1 back')],
  })
  expect(await check('n1')).toMatchObject({ safe: true })

  await report(cluster, 'n2', 'an-earlier-boot')
  expect(await check('n1')).toMatchObject({ safe: true })
})

it("reports Kubernetes as down while no instance of Keelson's Kubernetes layer takes over", async () => {
  await using cluster = await startCluster()
  await cluster.wait(61)
  expect(await kubernetesStatus(cluster)).not.toContain('KubernetesDown')

  await report(cluster, 'n0')
  expect(await kubernetesStatus(cluster)).toContain('KubernetesDown')

  cluster.term().layers.accept({ offer: () => false, close: () => undefined })
  expect(await kubernetesStatus(cluster)).not.toContain('KubernetesDown')
})

it('reports a controller of the layer that has failed for 10 minutes, until it recovers', async () => {
  await using cluster = await startCluster()
  const context = {
    identity: { kind: 'user', user: 'layer', role: 'kubernetes' },
    method: '/keelson.layer.v1.LayerService/ReportFailures',
  } as unknown as CallContext

  async function findingsAfter(...seconds: number[]) {
    const failure = { controller: 'log outputs', message: 'forbidden' }
    const failures = seconds.map((failingSeconds) => ({ ...failure, failingSeconds }))
    await layerHandlers(cluster.term).reportFailures!({ failures }, context)

    const { status } = (await cluster.call('GetClusterStatus', {})) as GetClusterStatusResponse
    return status!.findings.filter(({ reason }) => reason === 'KubernetesControllerFailing')
  }

  expect(await findingsAfter(599)).toEqual([])
  expect(JSON.stringify(await findingsAfter(600))).toMatch(/log outputs is failing.*forbidden/)
  expect(await findingsAfter()).toEqual([])
})

it("shuts the cluster down while a pod's volume is attached only if the caller can stop the pod", async () => {
  await using cluster = await startCluster()
  const { call } = cluster
  const spec = { sizeBytes: 2 ** 20, replicas: 2, nodes: ['n0', 'n1'] }
  await call('CreateVolume', { name: 'db', labels: { 'csi.keelson.io/claim-name': 'db' }, spec })
  await cluster.wait(10)
  await call('AttachVolume', { volume: 'db', node: 'n0' })
  await expect(call('ShutDownCluster', { stopsPods: true })).rejects.toThrow('cannot stop')

  await report(cluster, 'n0')
  await expect(call('ShutDownCluster', {})).rejects.toThrow('cannot stop')
  await call('ShutDownCluster', { stopsPods: true })
  expect(await call('GetClusterStatus', {})).toMatchObject({
    status: { shutdown: { pending: [] } },
  })
})
