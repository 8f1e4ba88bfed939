/** Labels Kubernetes nodes with the replicated volumes that they can attach. */
import {
  canBeClient,
  REACH_PREFIX,
  reachLabelsOfNode,
  refusesClients,
} from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { NODES, watchNodeMapping } from './node-mapping.ts'

/** Creates the controller; its keys are names of nodes. */
export function createVolumeReachController(world: ControllerContext): Controller {
  const { api, cluster } = world
  const nodes = watchNodeMapping(world)

  /** Keelson nodes with DRBD 8.4. */
  const oldPeers = new Set<string>()

  /** Kubernetes nodes whose labels depend on their replicas. */
  const limited = new Set<string>()
  return {
    name: 'volume-reach',
    follow(look) {
      cluster.nodes.onChange((name) => {
        const hadOldPeers = oldPeers.size > 0
        if (refusesClients(cluster.nodes.all().get(name))) oldPeers.add(name)
        else oldPeers.delete(name)

        const hasOldPeers = oldPeers.size > 0
        if (hadOldPeers !== hasOldPeers) {
          for (const node of nodes.all().keys()) look(node)
        }
      })
      cluster.volumes.onChange(() => {
        for (const node of limited) look(node)
      })
      nodes.follow(look)
    },
    async reconcile(name) {
      await nodes.listed
      limited.delete(name)

      const node = nodes.all().get(name)
      if (!node || node.metadata.deletionTimestamp) return undefined

      const host = cluster.nodes.all().get(nodes.hostOf(name))
      const hasOldPeers = oldPeers.size > 0
      if (hasOldPeers || !canBeClient(host)) limited.add(name)

      const volumes = cluster.volumes.all().values()
      const wanted = new Set(reachLabelsOfNode(host, volumes, cluster.nodes.all(), hasOldPeers))
      const present = new Set(
        Object.keys(node.metadata.labels ?? {}).filter((key) => key.startsWith(REACH_PREFIX)),
      )

      const changed = [...wanted, ...present].filter((key) => wanted.has(key) !== present.has(key))
      const labels = Object.fromEntries(
        changed.map((key) => [key, wanted.has(key) ? 'true' : null]),
      )
      if (changed.length > 0) await api.patch(NODES, name, { metadata: { labels } })
      return undefined
    },
  }
}
