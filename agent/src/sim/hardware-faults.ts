/** Hardware faults that can be injected into a running simulated node, each by its own command. */
import { assessLink, assessMemoryModule } from '@keelson/shared/hardware'
import type {
  DiskFacts,
  DiskReading,
  FactsBySection,
  Gap,
  HealthFacts,
  MemoryFacts,
  NetworkLink,
  NicFacts,
} from '@keelson/shared/model'

/** Help texts by command. */
export const HARDWARE_FAULTS = {
  wear: 'its disk is about to fail',
  ecc: 'a memory module corrects errors',
  'one-switch': 'all its links connect to one switch',
  unplug: 'a cable comes out',
  slow: 'a link is slower than the other of its bond',
  flap: 'a link flaps',
  fill: 'its pools run out of space',
} as const satisfies Readonly<Record<string, string>>

/** The name of a fault. */
export type HardwareFault = keyof typeof HARDWARE_FAULTS

/** Whether a command injects a fault. */
export function isHardwareFault(command: string): command is HardwareFault {
  return Object.hasOwn(HARDWARE_FAULTS, command)
}

/** What the kernel has counted on the module that errs; more than chance explains. */
const CORRECTED_ERRORS = 37

/** The hardware facts of a node with these faults. */
export function withHardwareFaults(
  facts: FactsBySection,
  faults: ReadonlySet<HardwareFault>,
): FactsBySection {
  let { health, nics } = facts
  if (faults.has('wear')) health = withWornDisk(health, facts.disks)
  if (faults.has('ecc')) health = withErrors(health, facts.memory)
  if (faults.has('one-switch')) nics = atOneSwitch(nics)

  for (const [fault, { change, losses }] of Object.entries(LINK_FAULTS)) {
    if (faults.has(fault as HardwareFault)) {
      nics = withBadLink(nics, change)
      health = withBadLinkJudged(health, nics, losses)
    }
  }

  return { ...facts, health, nics }
}

/** The disk below the pools. */
function wornDisk({ disks }: DiskFacts): string | undefined {
  const below = (mount: string) => disks.find(({ mountPoint }) => mountPoint === mount)?.uid
  return below('/pool') ?? below('/')
}

/** Disk health data, in which the worn disk has almost no endurance left. */
export function withWear(
  metrics: readonly DiskReading[],
  disks: DiskFacts,
  faults: ReadonlySet<HardwareFault>,
): readonly DiskReading[] {
  const worn = faults.has('wear') ? wornDisk(disks) : undefined
  return metrics.map((disk) =>
    disk.uid === worn ? { ...disk, wearUsedPercent: 98, sparePercent: 9 } : disk,
  )
}

function withWornDisk(health: HealthFacts, disks: DiskFacts): HealthFacts {
  const worn = wornDisk(disks)
  const reasons = [{ code: 'disk-predicts-failure', message: 'it predicts its own failure' }]
  return {
    ...health,
    disks: health.disks.map((disk) =>
      disk.id === worn ? { ...disk, verdict: 'FAILING', reasons } : disk,
    ),
  }
}

/** Errors that were corrected, by the module's locator. */
export function correctedErrors({ dimms }: MemoryFacts, faults: ReadonlySet<HardwareFault>) {
  const erring = faults.has('ecc') ? dimms[Math.floor(dimms.length / 2)]?.locator : undefined
  return dimms.map(({ locator }) => ({
    id: locator,
    uncorrectableErrors: 0,
    correctableErrors: locator === erring ? CORRECTED_ERRORS : 0,
  }))
}

function withErrors(health: HealthFacts, memory: MemoryFacts): HealthFacts {
  const modules = correctedErrors(memory, new Set(['ecc']))
  return {
    ...health,
    memoryModules: modules.map((module) =>
      assessMemoryModule(module.id, { ...module, correctedWithinDay: module.correctableErrors }),
    ),
  }
}

/** What becomes of the second cable; as often it went away within the last hour. */
const LINK_FAULTS = {
  unplug: {
    losses: 1,
    change: ({ duplex: _, neighbour: _to, speedMbps: _speed, ...link }: NetworkLink) => ({
      ...link,
      carrier: false,
      operstate: 'down',
    }),
  },
  slow: {
    losses: 1,
    change: (link: NetworkLink) => ({ ...link, speedMbps: (link.speedMbps ?? 0) / 10 }),
  },
  flap: {
    losses: 12,
    change: ({ carrier: _, duplex: _duplex, speedMbps: _speed, ...link }: NetworkLink) => link,
  },
} as const satisfies Partial<Record<HardwareFault, object>>

const inBond = ({ links }: NicFacts) => links.filter(({ master }) => master !== undefined)

function withBadLink(nics: NicFacts, change: (link: NetworkLink) => NetworkLink): NicFacts {
  const bad = inBond(nics)[1]
  return { links: nics.links.map((link) => (link === bad ? change(link) : link)) }
}

/** What is not known of links that come and go. */
export function flappingLinkGaps({ links }: NicFacts): readonly Gap[] {
  const unsteady = links.filter(({ carrier }) => carrier === undefined)
  return unsteady.map(({ name }) => ({
    path: `links[${name}].carrier`,
    reason: 'the link is flapping',
  }))
}

function withBadLinkJudged(
  health: HealthFacts,
  nics: NicFacts,
  lossesWithinHour: number,
): HealthFacts {
  const [sibling, link] = inBond(nics)
  if (!sibling || !link) return health

  const judged = assessLink(link.name, { link, siblings: [sibling], lossesWithinHour })
  return { ...health, links: health.links.map((one) => (one.id === link.name ? judged : one)) }
}

function atOneSwitch({ links }: NicFacts): NicFacts {
  const first = links.find(({ neighbour }) => neighbour)?.neighbour
  if (!first) return { links }
  return {
    links: links.map((link, port) =>
      link.neighbour
        ? { ...link, neighbour: { ...first, portId: first.portId.replace(/\d+$/, String(port)) } }
        : link,
    ),
  }
}
