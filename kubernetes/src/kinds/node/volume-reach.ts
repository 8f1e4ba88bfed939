/** Labels Kubernetes nodes with the replicated volumes that they can attach. */
import { REACH_PREFIX, reachFactsOf, reachLabelsOfNode } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { NODES, watchNodeMapping } from './node-mapping.ts'

/** Creates the controller; its keys are names of nodes. */
export function createVolumeReachController(world: ControllerContext): Controller {
  const { api, cluster } = world
  const nodes = watchNodeMapping(world)

  /** By volume or node, what the labels depend on. Most changes are only of its status. */
  const seen = new Map<string, string>()

  return {
    name: 'volume-reach',
    follow(look) {
      const lookAtAll = (): void => {
        for (const node of nodes.all().keys()) look(node)
      }

      function lookIfChanged(key: string, facts: unknown): void {
        const summary = JSON.stringify(facts)
        if (summary === seen.get(key)) return

        if (facts === undefined) seen.delete(key)
        else seen.set(key, summary)

        lookAtAll()
      }

      cluster.nodes.onChange((name) => {
        lookIfChanged(`node/${name}`, cluster.nodes.all().get(name)?.status?.replication?.quorum)
      })
      cluster.volumes.onChange((name) => {
        lookIfChanged(`volume/${name}`, reachFactsOf(cluster.volumes.all().get(name)))
      })
      cluster.storageClasses.onChange(lookAtAll)
      nodes.follow(look)
    },
    async reconcile(name) {
      await nodes.listed

      const node = nodes.all().get(name)
      if (!node || node.metadata.deletionTimestamp) return undefined

      const host = cluster.nodes.all().get(nodes.hostOf(name))
      const facts = { classes: cluster.storageClasses.all(), nodes: cluster.nodes.all() }

      const volumes = cluster.volumes.all().values()
      const wanted = new Set(reachLabelsOfNode(host, volumes, facts))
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
