/**
 * Controller that labels pods with their SecurityGroups, so that network policies can select them.
 */
import { ifFound } from '@keelson/shared/errors'
import { type KubeObject, PODS } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { watchPods } from '../pod/index.ts'
import { KIND, type SecurityGroup } from './definition.ts'
import { labelChange } from './labels.ts'
import { appFinder } from './pod-app.ts'

/** Creates the controller; its keys are those of pods in namespaces that have groups. */
export function createGroupMemberController(world: ControllerContext): Controller {
  const { api, objects } = world
  const groups = objects<SecurityGroup>(KIND)
  const pods = watchPods(world)
  const appOf = appFinder(world)
  const groupsIn = (space: string) =>
    [...groups.all().values()].filter(({ metadata }) => metadata.namespace === space)

  return {
    name: 'members of security groups',
    follow(look) {
      pods.onChange((key) => {
        if (groupsIn(namespaceOfKey(key)).length > 0) look(key)
      })
      groups.onChange((group) => {
        for (const key of pods.all().keys()) {
          if (namespaceOfKey(key) === namespaceOfKey(group)) look(key)
        }
      })
    },
    async reconcile(key) {
      await groups.listed
      const there = groupsIn(namespaceOfKey(key))
      const pod = there.length > 0 ? await api.get<KubeObject>(PODS, key) : undefined
      if (!pod) return undefined

      const labels = labelChange(pod.metadata.labels, await appOf(pod), there)
      if (labels) await ifFound(api.patch(PODS, key, { metadata: { labels } }))
      return undefined
    },
  }
}

/** Namespace in a key. */
export function namespaceOfKey(key: string): string {
  return key.slice(0, key.indexOf('/'))
}
