/**
 * Labels the volumes of a pod as one group. The coordinator keeps a group on common nodes, and with
 * local access the pod can run only on those.
 */
import type { Volume } from '@keelson/shared/api'
import { ifFound } from '@keelson/shared/errors'
import { VOLUME_GROUP_LABEL } from '@keelson/shared/model'
import { isReplicated } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { createClaimLookup, findPodVolumes } from '../persistent-volume/index.ts'
import { watchPods } from './index.ts'

/** Between looks at a pod whose claims are not all bound to volumes of Keelson. */
const UNBOUND_MS = 15_000

/** The label's value for volumes that are used together, and those of them that lack it. */
export function planVolumeGroup(volumes: readonly Volume[]): {
  readonly group: string
  readonly joining: readonly string[]
} {
  const members = volumes.filter(isReplicated).map(({ meta }) => meta!)

  // The lowest value wins, so pods that share a volume settle on one group.
  const groups = members.flatMap(({ labels }) => labels[VOLUME_GROUP_LABEL] || []).sort()
  const group = groups[0] ?? members[0]?.uid ?? ''
  const joining = members.filter(({ labels }) => labels[VOLUME_GROUP_LABEL] !== group)
  return { group, joining: members.length > 1 ? joining.map(({ name }) => name) : [] }
}

/** Creates the controller; its keys are those of pods. */
export function createVolumeGroupController(world: ControllerContext): Controller {
  const pods = watchPods(world)
  const claimed = createClaimLookup(world)

  return {
    name: 'volume-groups',
    follow(look) {
      pods.onChange((key) => {
        if (pods.all().get(key)?.claims) look(key)
      })
    },
    async reconcile(key) {
      // The coordinator knows the volumes of a VM.
      const { claims, machine, metadata } = pods.all().get(key) ?? {}
      if (!claims || !metadata || machine !== undefined) return undefined

      const volumes = findPodVolumes({ metadata, spec: { volumes: claims } }, claimed())
      const { group, joining } = planVolumeGroup(volumes)
      for (const name of joining) {
        const setLabels = { [VOLUME_GROUP_LABEL]: group }
        await ifFound(world.cluster.api.resources.updateLabels({ kind: 'volume', name, setLabels }))
      }

      return volumes.length < claims.length ? UNBOUND_MS : undefined
    },
  }
}
