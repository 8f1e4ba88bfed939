/** Findings about nodes and their hardware. */

import { CONFORMANT, type Node, plural, SOUND } from '@keelson/shared/model'
import type { StateView } from '../state/index.ts'
import { type Case, createFinder, failing } from './cases.ts'
import { casesInHardware } from './hardware.ts'
import { type Trouble, withCases } from './trouble.ts'

const casesOfNodes = createFinder<Node>(({ meta, status }) => {
  const { conditions, offlineSince: since, phase } = status
  const subject = `node/${meta.name}`
  const bmcProblem = status.power?.problem
  return [
    ...(phase === 'Offline' ? ([['HostOffline', { subject, since }]] as const) : []),
    ...failing('HostUnsound', SOUND, subject, conditions),
    ...failing('HostDeviates', CONFORMANT, subject, conditions),
    ...(bmcProblem ? ([['BmcUnusable', { subject, message: bmcProblem }]] as const) : []),
  ]
})

/** Nodes that are offline, have hardware faults or deviate from their profile. */
export function hostTroubles(state: StateView): readonly Trouble[] {
  const cases = casesOfNodes(state.nodes)
  const ofHosts = withCases(cases, [
    {
      reason: 'HostOffline',
      urgency: 'Now',
      one: '{} is offline',
      many: '{} nodes are offline',
      command: 'keelson node show {}',
      commandOfMany: 'keelson node list',
      effect: () => effectOfOffline(state, cases.get('HostOffline')!),
    },
    {
      reason: 'HostUnsound',
      urgency: 'Now',
      one: '{} has failing hardware',
      many: '{} nodes have failing hardware',
      command: 'keelson node hardware {}',
      commandOfMany: 'keelson node list',
    },
    {
      reason: 'HostDeviates',
      urgency: 'Soon',
      one: '{} deviates from its hardware profile',
      many: '{} nodes deviate from their hardware profiles',
      command: 'keelson node hardware {} --diff @profile',
      commandOfMany: 'keelson node list',
    },
    {
      reason: 'BmcUnusable',
      urgency: 'Soon',
      one: '{} fails its fencing check',
      many: '{} nodes fail their fencing check',
      command: 'keelson node power status {}',
      commandOfMany: 'keelson node power status',
    },
  ])
  const ofHardware = withCases(casesInHardware(state.inventory), [
    {
      reason: 'PartSuspect',
      urgency: 'Soon',
      one: '{} has a hardware warning',
      many: '{} nodes have hardware warnings',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware {} --section health',
    },
    {
      reason: 'LinkDown',
      urgency: 'Soon',
      one: '{} has lost a link',
      many: '{} nodes have lost links',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware {} --section nics',
    },
    {
      reason: 'LinkUnsteady',
      urgency: 'Soon',
      one: '{} has a flapping link',
      many: '{} nodes have flapping links',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware {} --section health',
    },
    {
      reason: 'OneSwitch',
      urgency: 'Soon',
      one: '{} has no switch redundancy',
      many: '{} nodes have no switch redundancy',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware {} --section nics',
    },
  ])
  return [...ofHosts, ...ofHardware]
}

/** What was said of a state, for as long as that is as it was. */
const SAID = new WeakMap<StateView, { readonly revision: number; readonly effect: string }>()

function effectOfOffline(state: StateView, cases: readonly Case[]): string {
  const { revision } = state
  const said = SAID.get(state)
  if (said?.revision === revision) return said.effect
  const effect = onHosts(state, cases)
  SAID.set(state, { revision, effect })
  return effect
}

function onHosts({ hosts }: StateView, cases: readonly Case[]): string {
  const volumes = new Set<string>()
  let machineCount = 0
  for (const { subject } of cases) {
    const node = subject.slice(subject.indexOf('/') + 1)
    for (const id of hosts.volumesOn(node)) volumes.add(id)
    machineCount += hosts.machinesOn(node).size
  }
  return `${plural(volumes.size, 'volume')} and ${plural(machineCount, 'VM')} are affected`
}
