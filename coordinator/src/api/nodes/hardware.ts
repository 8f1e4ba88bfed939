/** The NodeService methods for hardware inventory, its history and current metrics. */
import type { NodeServiceService } from '@keelson/shared/api'
import {
  hardwareReadingsCodec,
  hardwareSectionCodec,
  optionalTime,
  sectionTimelineCodec,
} from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { knownParts } from '@keelson/shared/model'
import { findNode } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import type { CurrentTerm } from '../term.ts'

type HardwareHandlers = Pick<
  ServiceHandlers<typeof NodeServiceService>,
  'getNodeHardware' | 'getHardwareHistory'
>

/** The handlers of NodeService for hardware. */
export function hardwareHandlers(current: CurrentTerm): HardwareHandlers {
  return {
    async getNodeHardware({ node, sections }, context) {
      requireReadAccess(context)
      const { pipeline, dispatcher } = current(context)
      const { state } = pipeline
      const stored = sectionIds(state, node, sections).map((id) => state.inventory.get(id)!)
      await pipeline.settled()

      const presence = dispatcher.presence(node)
      const metrics = presence?.connected ? presence.readings : undefined
      const times = stored.map(({ meta }) => meta.collectedAt)
      return {
        hardware: {
          node,
          collectedAt: times.length > 0 ? new Date(Math.max(...times)) : undefined,
          sections: stored.map(hardwareSectionCodec.write),
        },
        readings: metrics && hardwareReadingsCodec.write(metrics),
      }
    },

    async getHardwareHistory({ node, sections, since }, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      const { state } = pipeline
      const from = optionalTime.read(since, 'since') ?? 0
      const timelines = sectionIds(state, node, sections).flatMap((id) => {
        const [section, history] = [state.inventory.get(id)!, state.hardwareHistory.get(id)]
        if (!history) return []
        return {
          section: section.name,
          since: history.since,
          parts: Object.fromEntries(knownParts(section, history)),
          changes: history.changes.filter(({ firstSeenAt }) => firstSeenAt > from),
        }
      })

      await pipeline.settled()
      return { sections: timelines.map(sectionTimelineCodec.write) }
    },
  }
}

/** IDs of all or some of a node's inventory sections; NOT_FOUND for an unknown node. */
function sectionIds(state: StateView, node: string, names: readonly string[]): readonly string[] {
  findNode(state, node)
  const ids = state.inventory.idsWithPrefix(`${node}/`)
  return names.length === 0 ? ids : ids.filter((id) => names.includes(id.slice(node.length + 1)))
}
