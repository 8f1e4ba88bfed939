/** Plans the next step that brings an Open vSwitch bridge to its desired state. */
import type { DesiredItem } from '@keelson/shared/model'
import { type FoundItem, type ItemPlan, stepOrReport } from '../../reconcile/index.ts'
import { portMatchesSpec } from './port-settings.ts'
import { type Cabling, findPortWarnings } from './port-warnings.ts'
import { type Datapath, readBridgeSpec } from './spec.ts'
import type { BridgeStep } from './step.ts'
import type { SwitchBridge, SwitchLink, SwitchPort } from './switch.ts'
import type { ObservedTrial } from './trial/index.ts'

/** The current state of a managed bridge. */
export interface ObservedBridge extends FoundItem<'bridge'> {
  /** Undefined if the bridge was deleted while it had the node's addresses. */
  readonly bridge: SwitchBridge | undefined
  readonly trial?: ObservedTrial
  /** What is wrong with it passes by itself if its links have only just been switched on. */
  readonly mayPass?: true
}

/** The plan for one item, given our bridges by UID. */
export function planBridgeItem(
  item: DesiredItem,
  bridges: ReadonlyMap<string, ObservedBridge>,
): ItemPlan<'bridge', BridgeStep> {
  const seen = bridges.get(item.uid)
  return stepOrReport<'bridge', BridgeStep>(item, seen ?? { status: {} }, planBridge(item, seen))
}

/** The next step; undefined if none is left. Raises INVALID_ARGUMENT for a spec that is wrong. */
export function planBridge(
  { intent, spec, uid }: DesiredItem,
  seen: ObservedBridge | undefined,
): BridgeStep | undefined {
  const { bridge, trial } = seen ?? {}
  if (trial?.state === 'Trying') return undefined

  const wanted = intent === 'Absent' ? undefined : readBridgeSpec(spec)
  const home = trial && wanted?.ports.find(({ links }) => links.includes(trial.link))
  if (trial && !home) return { type: 'Leave', uid }
  if (wanted === undefined) return bridge && { type: 'Remove', uid }
  if (bridge === undefined) return { type: 'Make', uid, spec: wanted }

  const { datapath, name, ports } = wanted
  if (bridge.name !== name) return { type: 'Remove', uid }

  const ours = bridge.ports.filter((port) => port.uid === uid)
  const set = ports.filter(
    (port) => !ours.some((own) => own.name === port.name && portMatchesSpec(own, port)),
  )

  const names = new Set(ports.map((port) => port.name))
  const remove = ours.map((port) => port.name).filter((port) => !names.has(port))
  const isWrong = datapathOf(bridge) !== datapath
  if (set.length + remove.length > 0 || isWrong) {
    return {
      type: 'Change',
      uid,
      set,
      remove,
      ...(isWrong && { datapath }),
      ...(wanted.trial && { trial: true }),
    }
  }

  if (home && trial?.isAstray) return { type: 'Enter', uid, port: home }

  const down = linksOf(ours).filter(({ isDown, number }) => isDown && number !== -1)
  if (down.length > 0) return { type: 'SwitchOn', links: down.map((link) => link.name) }
  return undefined
}

/** Which datapath a bridge has; undefined for one that we do not know. */
function datapathOf({ datapathType }: SwitchBridge): Datapath | undefined {
  if (datapathType === 'netdev') return 'Userspace'
  return datapathType === '' || datapathType === 'system' ? 'System' : undefined
}

/** The managed bridges by UID. `cabling` has the LLDP neighbours of their links. */
export function observeBridges(
  bridges: readonly SwitchBridge[],
  cabling: Cabling = new Map(),
  trial?: ObservedTrial,
): ReadonlyMap<string, ObservedBridge> {
  const ours = bridges.flatMap((bridge): [string, ObservedBridge][] =>
    bridge.uid ? [[bridge.uid, seenBridge(bridge, cabling)]] : [],
  )

  const seen = new Map(ours)
  if (trial === undefined) return seen

  const message = `port ${trial.link} was rolled back: its trial was not confirmed`
  return seen.set(trial.uid, {
    bridge: undefined,
    status: { ports: [] },
    ...seen.get(trial.uid),
    trial,
    ...(trial.state === 'Trying' && { finding: { phase: 'Pending', message } }),
  })
}

/** How a bridge of ours fares: Open vSwitch takes links in by itself when they come. */
function seenBridge(bridge: SwitchBridge, cabling: Cabling): ObservedBridge {
  const ours = bridge.ports.filter(({ uid }) => uid === bridge.uid)
  // The database has no order.
  const inOrder = linksOf(ours).toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const ports = inOrder.map((link) => {
    const error = errorOf(link)
    return { name: link.name, ...(error !== undefined && { error }) }
  })

  const noCarrier = inOrder.length > 0 && !inOrder.some(({ hasCarrier }) => hasCarrier)
  const seen = { bridge, status: { ports, noCarrier: noCarrier || undefined } }
  const errors = ports.flatMap(({ error, name }) => (error ? `port ${name}: ${error}` : []))
  if (errors.length > 0) {
    return { ...seen, finding: { phase: 'Failed', message: errors.join('; ') } }
  }

  if (linksOf(bridge.ports).some(({ error, number }) => number === undefined && !error)) {
    return {
      ...seen,
      finding: { phase: 'Pending', message: 'ovs-vswitchd has not applied the configuration yet' },
    }
  }

  const remarks = ours
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((port) => findPortWarnings(port, cabling))
  if (remarks.length === 0) return seen

  const message = remarks.map((remark) => remark.message).join('; ')
  const isDead = remarks.some((remark) => remark.isDead)
  return {
    ...seen,
    finding: { phase: isDead ? 'Failed' : 'Ready', message },
    ...(isDead && { mayPass: true }),
  }
}

function errorOf({ error, number }: SwitchLink): string | undefined {
  return error ?? (number === -1 ? 'Open vSwitch could not add the interface' : undefined)
}

function linksOf(ports: readonly SwitchPort[]): readonly SwitchLink[] {
  return ports.flatMap(({ links }) => links)
}
