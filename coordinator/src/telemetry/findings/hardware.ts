/**
 * Reports hardware that still works but needs attention, such as suspect components and flapping
 * links. Pure.
 */
import {
  commonSwitch,
  type HardwareSection,
  type HealthFacts,
  type NicFacts,
  type PartHealth,
} from '@keelson/shared/model'
import { createCaseFinder, type RecordCases } from './cases.ts'

type Parts = Exclude<keyof HealthFacts, 'bmc'>

const PARTS: Readonly<Record<Parts, string>> = {
  disks: 'disk',
  memoryModules: 'memory module',
  links: 'link',
  pciDevices: 'PCI device',
}

/** Lost links have findings of their own, so that a failed switch is one finding, not many. */
const LINK_FINDINGS: Readonly<Record<string, string>> = {
  'link-flaps': 'LinkUnsteady',
  'link-down': 'LinkDown',
  'link-lost-in-bond': 'LinkDown',
}

/**
 * PartSuspect: unhealthy components. LinkDown, LinkUnsteady: lost or flapping links. OneSwitch:
 * nodes without switch redundancy.
 */
export const hardwareCases = createCaseFinder<HardwareSection>(({ facts }, id): RecordCases => {
  const [node, section] = id.split('/')
  const caseOf = (message: string) => ({ subject: `node/${node}`, message })
  if (section === 'health') {
    const health = facts as HealthFacts
    const byFinding = Map.groupBy(health.links.filter(isSuspect), linkFindingOf)
    const { PartSuspect: links = [], ...lost } = Object.fromEntries(byFinding)
    const others = suspectParts({ ...health, links })
    return [
      ...(others.length > 0 ? ([['PartSuspect', caseOf(others.join('; '))]] as const) : []),
      ...Object.entries(lost).map(
        ([reason, all]) => [reason, caseOf(all.map(describe).join('; '))] as const,
      ),
    ]
  }

  if (section !== 'nics') return []

  const neighbours = (facts as NicFacts).links.flatMap(({ neighbour }) => neighbour ?? [])
  const only = commonSwitch(neighbours)
  return only ? [['OneSwitch', caseOf(`all ${neighbours.length} links connect to ${only}`)]] : []
})

/** The finding that a link belongs to. The first matching entry of `LINK_FINDINGS` wins. */
function linkFindingOf({ reasons }: PartHealth): string {
  const known = Object.keys(LINK_FINDINGS).find((code) => reasons.some((one) => one.code === code))
  return known === undefined ? 'PartSuspect' : LINK_FINDINGS[known]!
}

/** Parts that are not about to fail, but not well either. */
function suspectParts(facts: HealthFacts): readonly string[] {
  const said = Object.entries(PARTS).flatMap(([kind, word]) =>
    facts[kind as Parts].filter(isSuspect).map((part) => `${word} ${describe(part)}`),
  )

  return facts.bmc && isSuspect(facts.bmc) ? [...said, describe(facts.bmc)] : said
}

const isSuspect = ({ verdict }: PartHealth) => verdict === 'WARN'

function describe({ id, reasons }: PartHealth): string {
  return `${id}: ${reasons.map(({ message }) => message).join(', ')}`
}
