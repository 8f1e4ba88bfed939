/**
 * A fake of virt-handler, KubeVirt's node daemon, for kwok nodes. No guest runs, but an instance
 * starts, migrates or gets a disk only when Kubernetes has attached its volumes on the node.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Answer, Ask } from '../../api.ts'

type Json = Answer['body']

const PAUSE_MS = 1_500
const LABELS = {
  'kubernetes.io/arch': 'amd64',
  'kubevirt.io/schedulable': 'true',
  'machine-type.node.kubevirt.io/q35': 'true',
  'host-model-cpu.node.kubevirt.io/EPYC': 'true',
  'cpu-model-migration.node.kubevirt.io/EPYC': 'true',
}
const RESOURCES = {
  cpu: '64',
  memory: '256Gi',
  pods: '110',
  'ephemeral-storage': '1Ti',
  'devices.kubevirt.io/kvm': '1k',
  'devices.kubevirt.io/tun': '1k',
  'devices.kubevirt.io/vhost-net': '1k',
}

/** Prepares the nodes, and advances every instance until it is disposed. */
export async function playVirtHandler(ask: Ask): Promise<AsyncDisposable> {
  for (const { metadata } of (await ask('GET', '/api/v1/nodes')).body.items)
    await ask('PATCH', `/api/v1/nodes/${metadata.name}/status`, {
      metadata: { labels: { ...LABELS, 'kubernetes.io/hostname': metadata.name } },
      status: { allocatable: RESOURCES, capacity: RESOURCES },
    })
  let isStopped = false
  const ended = (async () => {
    for (; !isStopped; await delay(PAUSE_MS)) {
      const { body } = await ask('GET', '/apis/kubevirt.io/v1/virtualmachineinstances')
      for (const instance of body.items ?? []) await advance(ask, instance)
    }
  })()
  return {
    async [Symbol.asyncDispose]() {
      isStopped = true
      await ended
    },
  }
}

async function advance(ask: Ask, instance: Json): Promise<void> {
  const status = await nextStatus(ask, instance)
  if (!status) return
  const { name, namespace, resourceVersion } = instance.metadata
  const labels = { 'kubevirt.io/nodeName': status.nodeName }
  const path = `/apis/kubevirt.io/v1/namespaces/${namespace}/virtualmachineinstances/${name}`
  const answer = await ask('PATCH', path, { metadata: { labels, resourceVersion }, status })
  if (answer.status !== 200 || !status.nodeName) return
  // The source's launcher exits after a migration.
  const pod = `/api/v1/namespaces/${namespace}/pods/${instance.status.migrationState.sourcePod}`
  await ask('PATCH', `${pod}/status`, { status: { phase: 'Succeeded' } })
}

async function nextStatus(ask: Ask, instance: Json): Promise<Json> {
  const {
    conditions = [],
    migrationState,
    nodeName,
    phase,
    volumeStatus = [],
  } = instance.status ?? {}
  if (phase !== 'Scheduled' && phase !== 'Running') return undefined
  if (instance.metadata.deletionTimestamp) return { phase: 'Succeeded' }
  const onceAttached = async (node: string, status: object): Promise<object | undefined> =>
    (await hasVolumes(ask, instance, node)) ? status : undefined
  if (phase === 'Scheduled') {
    // virt-controller's JSON patches test for the null times.
    const migratable = {
      type: 'LiveMigratable',
      status: 'True',
      lastProbeTime: null,
      lastTransitionTime: null,
    }
    return onceAttached(nodeName, {
      phase: 'Running',
      selinuxContext: 'none',
      conditions: [...conditions, migratable],
    })
  }
  if (migrationState && !migrationState.completed && !migrationState.failed)
    return onceAttached(migrationState.targetNode, nextMigrationStatus(migrationState))
  const next = volumeStatus.map((volume: Json) => nextVolumeStatus(instance, volume))
  const hasChanged = next.some((volume: Json, index: number) => volume !== volumeStatus[index])
  return hasChanged ? onceAttached(nodeName, { volumeStatus: next }) : undefined
}

function nextMigrationStatus({ startTimestamp, targetNode }: Json): object {
  const now = new Date().toISOString().replace(/\.\d+/, '')
  if (!startTimestamp)
    return { migrationState: { startTimestamp: now, targetNodeAddress: '127.0.0.1' } }
  const migrationState = { completed: true, endTimestamp: now, targetNodeDomainReadyTimestamp: now }
  return { nodeName: targetNode, evacuationNodeName: null, migrationState }
}

function nextVolumeStatus({ spec }: Json, volume: Json): Json {
  if (spec.volumes.some(({ name }: Json) => name === volume.name))
    return volume.phase === 'AttachedToNode' ? { ...volume, phase: 'Ready' } : volume
  return volume.phase === 'Ready' ? { ...volume, phase: 'UnMountedFromPod' } : volume
}

async function hasVolumes(ask: Ask, { metadata, spec }: Json, node: string): Promise<boolean> {
  const { volumesAttached = [] } = (await ask('GET', `/api/v1/nodes/${node}`)).body.status
  const claims = `/api/v1/namespaces/${metadata.namespace}/persistentvolumeclaims`
  for (const { persistentVolumeClaim: claim } of spec.volumes ?? []) {
    if (!claim) continue
    const handle = (await ask('GET', `${claims}/${claim.claimName}`)).body.spec?.volumeName
    if (!volumesAttached.some(({ name }: Json) => name.endsWith(`^${handle}`))) return false
  }
  return true
}
