/**
 * Evicts the pods of a node that Keelson drains, because they hold the volumes that must move.
 * Eviction, unlike deletion, respects PodDisruptionBudgets.
 */
import type { VirtualMachine, VirtualMachineDiskStatus } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { EVICTS_LABEL } from '@keelson/shared/model'
import { type ApiServer, type KubeObject, type ObjectKind, PODS } from '../../api-server/index.ts'
import { vmOfPod } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { type ClaimLookup, createClaimLookup } from '../persistent-volume/index.ts'
import { NODES, watchNodeMapping } from './node-mapping.ts'

/** Kubernetes' VolumeAttachments. */
export const ATTACHMENTS: ObjectKind = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'VolumeAttachment',
  plural: 'volumeattachments',
}
/** Says that it was us who keep new pods away. */
const CORDONED = 'keelson.io/cordoned'
const AGAIN_MS = 5_000

/** A pod, as far as it may have to leave. */
export interface RunningPod extends KubeObject {
  readonly spec?: {
    readonly volumes?: readonly { readonly persistentVolumeClaim?: { claimName: string } }[]
  }
  readonly status?: { readonly phase?: string }
}

/** A volume that is used on a node. */
export interface Attachment extends KubeObject {
  readonly spec: {
    readonly attacher: string
    readonly nodeName: string
    readonly source?: { readonly persistentVolumeName?: string }
  }
  readonly status?: { readonly attachError?: { readonly message?: string } }
}

/** Whether a pod must leave a draining node; pods that belong to the node itself stay. */
export function needsEviction({ metadata, status }: RunningPod): boolean {
  const isOfHost =
    (metadata.ownerReferences ?? []).some(({ kind }) => kind === 'DaemonSet' || kind === 'Node') ||
    metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined

  return !isOfHost && !['Failed', 'Succeeded'].includes(status?.phase ?? '')
}

/**
 * What has to leave before the rest is moved. VMs that the coordinator knows are a part of the
 * rest: it migrates them, or has them stopped, as their eviction policies say.
 */
export function podsToEvictFirst(
  pods: readonly RunningPod[],
  attachments: readonly Attachment[],
  vms: ReadonlyMap<string, VirtualMachine>,
  claims: ClaimLookup['claims'] = new Map(),
) {
  const launchers = pods.filter(({ metadata }) => vms.has(vmOfPod(metadata) ?? ''))
  const uids = new Set(launchers.map(({ metadata }) => metadata.uid))

  // KubeVirt attaches hotplugged volumes in a pod that the launcher owns. It migrates too.
  const hotplug = pods.filter(({ metadata }) =>
    metadata.ownerReferences?.some(({ uid }) => uids.has(uid)),
  )

  const ofVms = new Set([...launchers, ...hotplug])
  const known = new Set([
    ...[...vms.values()].flatMap(({ status }) => status!.disks.map(volumeOf)),
    ...[...ofVms].flatMap(claimKeys).map((key) => claims.get(key)?.spec.volumeName),
  ])

  return {
    pods: pods.filter((pod) => needsEviction(pod) && !ofVms.has(pod)),
    // Objects of volumes that were made for claims are called like these.
    attached: attachments.filter(({ spec }) => !known.has(spec.source?.persistentVolumeName ?? '')),
  }
}

function claimKeys({ metadata, spec }: RunningPod): readonly string[] {
  const names = spec?.volumes?.flatMap((one) => one.persistentVolumeClaim?.claimName ?? []) ?? []
  return names.map((name) => `${metadata.namespace}/${name}`)
}

const volumeOf = ({ volume }: VirtualMachineDiskStatus) => volume

/** Creates the controller; its keys are names of nodes. */
export function createEvictionController(world: ControllerContext): Controller {
  const { api, cluster } = world
  const nodes = watchNodeMapping(world)
  const claimed = createClaimLookup(world)
  return {
    name: 'evictions',
    follow: nodes.follow,
    async reconcile(name) {
      await nodes.listed
      const node = nodes.all().get(name)
      const host = cluster.nodes.all().get(nodes.hostOf(name))
      if (!node || !host) return undefined

      const { labels, name: hostName } = host.meta!
      if (labels[EVICTS_LABEL] === undefined) {
        const setLabels = { [EVICTS_LABEL]: 'true' }
        await cluster.api.resources.updateLabels({ kind: 'node', name: hostName, setLabels })
      }

      const isCordoned = node.metadata.annotations?.[CORDONED] !== undefined
      if (host.spec!.schedulable) {
        if (isCordoned) await cordon(api, name, false)
        return undefined
      }

      const query = { fieldSelector: `spec.nodeName=${name}` }
      const there = await api.list<RunningPod>(PODS, { query })
      const used = (await api.list<Attachment>(ATTACHMENTS)).filter(
        ({ spec }) => spec.nodeName === name,
      )

      const vms = cluster.virtualMachines.all()
      const { attached, pods } = podsToEvictFirst(there, used, vms, claimed().claims)

      // Without a drain that waits for them, pods stay.
      const report = { name: hostName, podsLeft: Math.max(pods.length, attached.length) }
      const { waiting } = await cluster.api.nodes.reportEviction(report)
      if (!waiting) return AGAIN_MS
      if (!isCordoned) await cordon(api, name, true)

      const kept = await evictAll(api, pods)
      if (kept !== undefined) await cluster.api.nodes.reportEviction({ ...report, message: kept })
      return AGAIN_MS
    },
  }
}

async function cordon(api: ApiServer, name: string, isOn: boolean): Promise<void> {
  const annotations = { [CORDONED]: isOn ? 'true' : null }
  await api.patch(NODES, name, { metadata: { annotations }, spec: { unschedulable: isOn } })
}

/** Asks every pod to leave; what keeps the first of those that may not, if any. */
async function evictAll(api: ApiServer, pods: readonly RunningPod[]): Promise<string | undefined> {
  let kept: string | undefined
  for (const { metadata } of pods) {
    if (metadata.deletionTimestamp !== undefined) continue

    const { name, namespace } = metadata
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } }
    try {
      await api.create(PODS, eviction as KubeObject, 'eviction')
    } catch (error) {
      if (isCode(error, 'NOT_FOUND')) continue

      kept ??= `${namespace}/${name}: ${KeelsonError.from(error).message}`
    }
  }

  return kept
}
