/**
 * Tracks which reports the agent has yet to send to the coordinator. Inventory sections that the
 * coordinator already has are skipped; resource statuses are sent in full once, then on change.
 * Each session has a new outbox, so lost messages are sent again.
 */
import type {
  AgentMessage,
  HardwareSection,
  ObservedItems,
  ObservedLists,
  Welcome,
} from '@keelson/shared/model'
import type { SessionContent } from './content.ts'

/** The messages of one session yet to be sent. */
export interface Outbox {
  /** What is to be said now, in order; the caller sends all of it. */
  take(now: number): AgentMessage[]
  /** Makes the next `take` begin with a heartbeat. */
  beat(): void
}

/** An outbox for a session that begins with `welcome`. */
export function createOutbox(content: SessionContent, welcome: Welcome): Outbox {
  const sentSections = new Map<string, string>()
  const digests = new WeakMap<HardwareSection, string>()
  const sentItems: SentItems = new Map(LISTS.map((list) => [list, new Map()]))
  let sentGeneration = content.hello().ledgerGeneration
  let sentApplied: number | undefined
  let beatDue = false

  function heartbeat(now: number): AgentMessage[] {
    const ledgerGeneration = content.ledgerGeneration()
    if (!beatDue && ledgerGeneration <= sentGeneration) return []

    const readings = beatDue ? content.freshMetrics() : undefined
    const failedJobs = content.failedJobs?.() ?? []
    const periodic = beatDue && { sentAt: now, ...(failedJobs.length > 0 && { failedJobs }) }
    beatDue = false
    sentGeneration = ledgerGeneration
    return [{ type: 'heartbeat', ledgerGeneration, ...periodic, ...(readings && { readings }) }]
  }

  function inventory(): AgentMessage[] {
    const sections = content.sections().filter((section) => {
      const before = sentSections.get(section.name)
      const known = before === undefined && isHeld(welcome, section)
      const digest = digests.get(section) ?? digestOf(section)
      digests.set(section, digest)
      sentSections.set(section.name, digest)
      return !known && before !== digest
    })

    return sections.length > 0 ? [{ type: 'inventory', sections }] : []
  }

  function observed(now: number): AgentMessage[] {
    const items = content.observed()
    if (items === undefined) return []

    const full = sentApplied === undefined
    const report = changesOf(items, sentItems)
    const { appliedGeneration } = items
    const isNews = Object.values(report).some((items) => items.length > 0)
    if (!full && !isNews && appliedGeneration === sentApplied) return []

    sentApplied = appliedGeneration

    const stored = full && welcome.wantsStored && content.stored?.()
    return [
      {
        type: 'observed',
        observed: {
          appliedGeneration,
          full,
          ...report,
          ...(stored && { stored }),
          observedAt: now,
        },
      },
    ]
  }

  return {
    take(now) {
      const report = observed(now)
      // What was carried out was stored: the report says so, and no heartbeat need say it too.
      if (report.length > 0) sentGeneration = Math.max(sentGeneration, sentApplied ?? 0)
      return [...heartbeat(now), ...inventory(), ...report]
    },
    beat() {
      beatDue = true
    },
  }
}

/** A section the coordinator has from an earlier session. */
function isHeld(welcome: Welcome, { name, meta }: HardwareSection): boolean {
  return welcome.inventoryHashes[name] === meta.sha256
}

/** Facts and what is missing in them; when and how fast they were read is no news. */
function digestOf({ meta }: HardwareSection): string {
  return JSON.stringify([meta.sha256, meta.status, meta.gaps])
}

const LISTS = ['pools', 'replicas', 'snapshots', 'holds', 'diskTasks', 'items'] as const

/** By list and uid. */
type SentItems = ReadonlyMap<string, Map<string, object>>

/** What is not as it was sent; lists without news are left out where they may be. */
function changesOf(items: ObservedItems, sentItems: SentItems): ObservedLists {
  const changed = LISTS.map((list) => {
    const [now, sent] = [items[list], sentItems.get(list)!]
    const news: object[] = []
    now.forEach((item, uid) => {
      if (sent.get(uid) === item) return

      sent.set(uid, item)
      news.push(item)
    })

    if (sent.size > now.size) {
      for (const uid of sent.keys()) {
        if (!now.has(uid)) sent.delete(uid)
      }
    }

    return [list, news] as const
  })

  const news = Object.fromEntries(changed.filter(([, list]) => list.length > 0))
  return { pools: [], replicas: [], snapshots: [], ...news }
}
