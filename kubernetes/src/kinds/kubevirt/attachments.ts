/**
 * Follows the VolumeAttachments of KubeVirt instances. During a migration both nodes may write to
 * a disk, so a replacement instance could start on one while the old guest still runs on the other.
 * A finalizer keeps the old instance, and with it the name, until only one node has each disk.
 */
import { ifFound } from '@keelson/shared/errors'
import { EVENTS, type KubeObject } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { ATTACHMENTS, type Attachment } from '../node/index.ts'
import { CLAIMS, type Claim } from '../persistent-volume/index.ts'
import { DUAL_ATTACH, exclusiveClaims } from './disk-users.ts'
import { watchKubeVirt } from './engine.ts'
import { INSTANCES, type KubeVirtVmi } from './objects.ts'

const RECHECK_MS = 5_000
const INSTALLED_CHECK_MS = 30_000
const RPC_ERROR = /rpc error: .*? desc = /

interface PodEvent extends KubeObject {
  readonly involvedObject: { readonly uid?: string }
  readonly message?: string
}

/** A claim that an instance writes to, with its attachments. */
interface AttachedDisk {
  readonly claim: string
  readonly attachments: readonly Attachment[]
}

/** Uses the watch cache, unless `listed` gives the cluster's attachments. */
async function attachedDisks(
  { objects }: ControllerContext,
  instance: KubeVirtVmi,
  listed?: readonly Attachment[],
): Promise<readonly AttachedDisk[]> {
  const claims = objects<Claim>(CLAIMS)
  const cached = objects<Attachment>(ATTACHMENTS)
  await Promise.all([claims.listed, cached.listed])
  const all = listed ?? [...cached.all().values()]
  return exclusiveClaims(instance.spec).flatMap((claim) => {
    const volume = claims.all().get(`${instance.metadata.namespace}/${claim}`)?.spec.volumeName
    const attachments = all.filter(({ spec }) => spec.source?.persistentVolumeName === volume)
    return volume ? [{ claim, attachments }] : []
  })
}

function isOnTwoNodes({ attachments }: AttachedDisk): boolean {
  return attachments.length > 1
}

/** Why the disks keep a VM from starting; empty if they do not. */
export async function attachmentProblem(
  world: ControllerContext,
  instance: KubeVirtVmi | undefined,
): Promise<string> {
  if (!instance || instance.status?.phase === 'Running') return ''

  const disks = await attachedDisks(world, instance)
  const shared = DUAL_ATTACH.isHeld(instance) && disks.find(isOnTwoNodes)
  if (shared) {
    const nodes = shared.attachments.map(({ spec }) => spec.nodeName).sort()
    return `waiting for the kubelet on ${nodes.join(' or ')} to release ${shared.claim} after a migration`
  }

  for (const { attachments, claim } of disks) {
    for (const { spec, status } of attachments) {
      const cause = status?.attachError?.message?.replace(RPC_ERROR, '')
      if (cause) return `cannot attach ${claim} on ${spec.nodeName}: ${cause}`
    }
  }

  return instance.status?.phase === 'Scheduling' ? publishProblem(world, instance) : ''
}

/** The kubelet reports a refusal of the node plugin only in an event. */
async function publishProblem(
  { api }: ControllerContext,
  { metadata: { namespace = '' }, status }: KubeVirtVmi,
): Promise<string> {
  const query = { fieldSelector: 'reason=FailedMapVolume' }
  const events = await api.list<PodEvent>(EVENTS, { namespace, query })
  const event = events.findLast(({ involvedObject: { uid = '' } }) => status?.activePods?.[uid])
  return event?.message?.replace(RPC_ERROR, '') ?? ''
}

/** Creates the controller that removes the finalizer; its keys are those of instances. */
export function createDualAttachController(world: ControllerContext): Controller {
  const { api } = world
  const engine = watchKubeVirt(world)
  return {
    name: 'dual-attach',
    follow(look) {
      engine.follow(look)

      // This key starts the watch once KubeVirt is installed.
      look('installed')
    },
    async reconcile(key) {
      const found = await engine.find()
      if (!found) return INSTALLED_CHECK_MS

      const instance = found.instances.all().get(key)
      if (!instance || !DUAL_ATTACH.isHeld(instance)) return undefined
      if ((await attachedDisks(world, instance)).some(isOnTwoNodes)) return RECHECK_MS

      // The second attachment is older than the finalizer, but the cache may not have it yet.
      const listed = await api.list<Attachment>(ATTACHMENTS)
      if ((await attachedDisks(world, instance, listed)).some(isOnTwoNodes)) return RECHECK_MS

      await ifFound(DUAL_ATTACH.letGo(api, INSTANCES, instance))
      return undefined
    },
  }
}
