/** Reports nodes that have hardware faults or deviate from their hardware profile. */

import { CONFORMANT, type Node, plural, SOUND_CONDITION } from '@keelson/shared/model'
import {
  replicationAddressProblem,
  replicationPeerNodes,
  type StateView,
} from '../../state/index.ts'
import { createCaseFinder, type FindingCase, failedConditionCase } from './cases.ts'
import { type FindingGroup, withCases } from './finding-group.ts'
import { hardwareCases } from './hardware.ts'
import { systemDiskFindings } from './hosts.ts'
import { awaitedSoleCopy } from './sole-copies.ts'

const casesOfNodes = createCaseFinder<Node>((node) => {
  const { meta, status } = node
  const { conditions } = status
  const subject = `node/${meta.name}`
  const bmcProblem = status.power?.problem
  const message = replicationAddressProblem(node)
  return [
    ...failedConditionCase('HostUnsound', SOUND_CONDITION, subject, conditions),
    ...failedConditionCase('HostDeviates', CONFORMANT, subject, conditions),
    ...(bmcProblem ? ([['BmcUnusable', { subject, message: bmcProblem }]] as const) : []),
    ...(message ? ([['NoReplicationAddress', { subject, message }]] as const) : []),
  ]
})

/** Nodes that have hardware faults or deviate from their profile. */
export function nodeFindings(state: StateView): readonly FindingGroup[] {
  const cases = casesOfNodes(state.nodes)
  const ofNodes = withCases(cases, [
    {
      reason: 'HostUnsound',
      urgency: 'Now',
      one: '{} has failing hardware',
      many: '{} nodes have failing hardware',
      command: 'keelson node hardware show {}',
      commandOfMany: 'keelson node list',
    },
    {
      reason: 'HostDeviates',
      urgency: 'Soon',
      one: '{} deviates from its hardware profile',
      many: '{} nodes deviate from their hardware profiles',
      command: 'keelson node hardware show {} --diff @profile',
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

  const ofHardware = withCases(hardwareCases(state.inventory), [
    {
      reason: 'PartSuspect',
      urgency: 'Soon',
      one: '{} has a hardware warning',
      many: '{} nodes have hardware warnings',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware show {} --section health',
    },
    {
      reason: 'LinkDown',
      urgency: 'Soon',
      one: '{} has lost a link',
      many: '{} nodes have lost links',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware show {} --section nics',
    },
    {
      reason: 'LinkUnsteady',
      urgency: 'Soon',
      one: '{} has a flapping link',
      many: '{} nodes have flapping links',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware show {} --section health',
    },
    {
      reason: 'OneSwitch',
      urgency: 'Soon',
      one: '{} has no switch redundancy',
      many: '{} nodes have no switch redundancy',
      commandOfMany: 'keelson node list',
      command: 'keelson node hardware show {} --section nics',
    },
  ])

  const withoutAddress: FindingGroup = {
    reason: 'NoReplicationAddress',
    urgency: 'Soon',
    one: '{} has no usable replication address',
    many: '{} nodes have no usable replication address',
    command: 'keelson node show {}',
    commandOfMany: 'keelson node list',
    cases: (cases.get('NoReplicationAddress') ?? []).filter(
      ({ subject }) => replicationPeerNodes(state, subject.slice('node/'.length)).length > 0,
    ),
  }

  return [...systemDiskFindings(state), ...ofNodes, withoutAddress, ...ofHardware]
}

/** What was said of a state, for as long as that is as it was. */
const SAID = new WeakMap<StateView, { readonly revision: number; readonly effect: string }>()

/** How many volumes and VMs the offline nodes have. */
export function effectOfOffline(state: StateView, cases: readonly FindingCase[]): string {
  const { revision } = state
  const said = SAID.get(state)
  if (said?.revision === revision) return said.effect

  const effect = onNodes(state, cases)
  SAID.set(state, { revision, effect })
  return effect
}

/** A VM's record forgets its former node, so only the events tell. */
function failedOverVms(state: StateView, cases: readonly FindingCase[]): ReadonlySet<string> {
  const offlineSince = new Map(cases.map(({ since = 0, subject }) => [subject, since]))

  const failovers = [...state.events.values()].filter(({ message, reason, time }) => {
    if (reason !== 'VirtualMachineFailover') return false

    const [, node] = /^from (\S+) to /.exec(message) ?? []
    return time >= (offlineSince.get(`node/${node}`) ?? Infinity)
  })

  return new Set(failovers.map(({ subject }) => subject))
}

function onNodes(state: StateView, cases: readonly FindingCase[]): string {
  const { nodeIndex } = state
  const volumes = new Set<string>()
  let vmCount = 0
  for (const { subject } of cases) {
    const node = subject.slice(subject.indexOf('/') + 1)
    for (const id of nodeIndex.volumesOn(node)) volumes.add(id)
    vmCount += nodeIndex.vmsOn(node).size
  }

  const movedCount = failedOverVms(state, cases).size
  const moved = movedCount > 0 ? `; ${plural(movedCount, 'VM')} failed over` : ''
  const affected = `${plural(volumes.size, 'volume')} and ${plural(vmCount, 'VM')} are affected${moved}`
  const waiting = [...volumes].filter((id) => awaitedSoleCopy(state, state.volumes.get(id)!))
  if (waiting.length === 0) return affected

  // Several consequences of this finding suggest fencing, which does not help these volumes.
  return `${affected}; ${plural(waiting.length, 'volume')} cannot fail over, even after fencing, because the sole copy is offline`
}
