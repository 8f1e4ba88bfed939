/**
 * Chooses the labels of a VM's copy. Security groups and load balancers both select by label, and
 * a copy has to stay in the former without joining the latter.
 */
import { type CopyMode, copyRule, NO_TRAFFIC_LABEL, takesTraffic } from '@keelson/shared/copies'
import { checkLabels, localName, parseSelector } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { Labels } from '../common/command.ts'

/** A security group or load balancer. */
interface Selecting {
  readonly name: string
  readonly spec: { readonly machineSelector: string }
}

/** The VM that is copied, as of its snapshot or backup. */
export interface LabelSource {
  readonly name: string
  readonly uid: string
  readonly tenant: string
  readonly labels: Labels
  /** Those in a backup, which a restore may recreate. */
  readonly securityGroups?: readonly Selecting[]
  readonly loadBalancers?: readonly Selecting[]
}

/** The requested labels, or else those that the table keeps, without any that name a claim. */
export function copiedLabels(mode: CopyMode, source: Labels, requested: Labels): Labels {
  if (copyRule('ObjectMeta', 'labels', mode) !== 'keep' || !isEmpty(requested)) return requested

  const own = Object.entries(source).filter(([key]) => !key.startsWith('csi.keelson.io/'))
  return checkLabels(Object.fromEntries(own))
}

/** The same for a VM, with the labels that its firewall needs and the one that stops traffic. */
export function copiedVmLabels(
  state: StateView,
  mode: CopyMode,
  source: LabelSource,
  requested: Labels,
  notes: Set<string>,
): Labels {
  const { loadBalancers = [], securityGroups = [], tenant } = source
  const existing = selectorsOf(state, 'securityGroup', tenant)
  const missing = securityGroups.filter(({ name }) => !state.table('securityGroup').has(name))
  const groups = [...existing, ...missing]

  // The source may have joined a group after its snapshot or backup.
  const live = state.virtualMachines.get(source.name)?.meta
  const current = live?.uid === source.uid ? live.labels : source.labels
  const wanted = copiedLabels(mode, source.labels, requested)
  const labels = withGroupLabels(groups, wanted, { ...source.labels, ...current, ...requested })
  const joined = namesSelecting(groups, labels)
  const expected = namesSelecting(groups, current)
  for (const name of expected.concat(namesSelecting(securityGroups, source.labels))) {
    if (!joined.includes(name)) {
      notes.add(`it is not in security group "${localName(name)}", which protected its source`)
    }
  }

  const intended = namesSelecting(groups, { ...current, ...requested })
  for (const name of joined.filter((one) => !intended.includes(one))) {
    notes.add(`it is in security group "${localName(name)}", which its source has left since`)
  }

  const balancers = [...selectorsOf(state, 'loadBalancer', tenant), ...loadBalancers]
  const isExcluded =
    mode === 'replace' ? !takesTraffic(source.labels) : mayTakeTraffic(balancers, labels, requested)
  if (!isExcluded || NO_TRAFFIC_LABEL in requested) return checkLabels(labels)

  notes.add(`load balancers ignore it until you remove its label ${NO_TRAFFIC_LABEL}`)
  return checkLabels({ ...labels, [NO_TRAFFIC_LABEL]: 'true' })
}

/** `wanted`, changed as little as possible to be in the same groups as `complete`. */
function withGroupLabels(groups: readonly Selecting[], wanted: Labels, complete: Labels): Labels {
  const membership = namesSelecting(groups, complete).join()
  let labels = complete
  for (const key of Object.keys(complete)) {
    const { [key]: _, ...others } = labels
    const candidate = Object.hasOwn(wanted, key) ? { ...labels, [key]: wanted[key]! } : others
    if (namesSelecting(groups, candidate).join() === membership) labels = candidate
  }

  return labels
}

/** Whether a load balancer could select the copy for any other reason than the requested labels. */
function mayTakeTraffic(
  balancers: readonly Selecting[],
  labels: Labels,
  requested: Labels,
): boolean {
  const matching = balancers
    .map(({ spec }) => parseSelector(spec.machineSelector))
    .filter((selects) => selects(labels))
  // One that is created later for the source would match the inherited labels too.
  if (matching.length === 0) return Object.keys(labels).length > Object.keys(requested).length
  return matching.some((selects) => !selects(requested) || selects({}))
}

function selectorsOf(
  state: StateView,
  kind: 'securityGroup' | 'loadBalancer',
  tenant: string,
): Selecting[] {
  return [...state.table(kind).values()]
    .filter(({ meta }) => (meta.tenant ?? '') === tenant)
    .map(({ meta, spec }) => ({ name: meta.name, spec }))
}

function namesSelecting(all: readonly Selecting[], labels: Labels): string[] {
  return all
    .filter(({ spec }) => parseSelector(spec.machineSelector)(labels))
    .map(({ name }) => name)
}

function isEmpty(labels: Labels): boolean {
  return Object.keys(labels).length === 0
}
