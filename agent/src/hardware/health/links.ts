/** Derives the health of network links from their state and flap history. */
import { assessLink } from '@keelson/shared/hardware'
import type { NetworkLink, PartHealth } from '@keelson/shared/model'
import type { CounterHistory } from '../counter-history.ts'
import type { SysReader } from '../sysfs/index.ts'
import {
  describeLosses,
  hadCarrierRecently,
  isLinkFlapping,
  lossesWithinHour,
  recordLinkState,
} from './link-flaps.ts'

/** Assesses all ports except those that are administratively down. */
export function assessLinkHealth(
  reader: SysReader,
  links: readonly NetworkLink[],
  history: CounterHistory,
): PartHealth[] {
  const ports = links.filter(({ adminUp, kind }) => kind === 'PHYSICAL' && adminUp !== false)
  return ports.map((link) => {
    const { master, name } = link
    recordLinkState(reader, history, link)

    const isBond = links.some((other) => other.name === master && other.kind === 'BOND')
    const siblings = isBond
      ? ports.filter((other) => other !== link && other.master === master)
      : []

    const health = assessLink(name, {
      link,
      siblings,
      lossesWithinHour: lossesWithinHour(history, name),
    })
    if (isLinkFlapping(history, name)) return withCount(health, describeLosses(history, name))
    return health.verdict === 'OK' && hadCarrierRecently(history, link) ? lost(name) : health
  })
}

function withCount(health: PartHealth, losses: string): PartHealth {
  const reasons = health.reasons.map((reason) =>
    reason.code === 'link-flaps'
      ? { ...reason, message: `it is flapping: it lost carrier ${losses} within a day` }
      : reason,
  )

  return { ...health, reasons }
}

const lost = (id: string): PartHealth => ({
  id,
  verdict: 'WARN',
  reasons: [{ code: 'link-down', message: 'it has lost its carrier' }],
})
