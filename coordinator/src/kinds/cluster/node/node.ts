/** Enrolls, updates and deletes nodes, and records their sessions and liveness. */

import { KeelsonError } from '@keelson/shared/errors'
import {
  certificateRevoked,
  checkLabels,
  checkTaints,
  formatTaint,
  type Hello,
  isLocalOnlyAddress,
  type JoinToken,
  type Node,
  sameData,
  setCondition,
  type Taint,
} from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findNode, newMeta, requireFound } from '../../common/lookup.ts'
import { checkNetworkLabels } from '../../networks/network/physical.ts'
import { checkCanEncrypt } from '../../networks/transit-encryption/checks.ts'
import { recordReboot } from '../../storage/replica/volume-record.ts'
import { REPLACED } from '../../storage/volume/heal.ts'
import { refuseUnfencedGuests } from '../../vms/vm/unfenced.ts'
import { adoptProfiles } from '../profile/profile.ts'
import { endDrain } from '../rebalance/operation-type.ts'
import { deleteInventory } from './hardware.ts'
import { withoutMaintenance } from './maintenance-mode.ts'
import { isRevoked, readmitNode } from './revocation.ts'
import { listAsDeleted } from './revocation-list.ts'
import { withSystemDisk } from './system-disk.ts'
import { setWitness } from './witness.ts'

/** Enrolls a node with a join token. Its certificate is signed only after this is durable. */
export function decideEnrollNode(state: StateView, command: CommandOf<'EnrollNode'>): Decision {
  const { node: name, stamp } = command
  const draft = createDraft(state, stamp)
  const isEnrolled = state.nodes.has(name)
  const hasSameKey = state.hostKeys.get(name)?.machineKeySha256 === command.machineKeySha256

  // A node retries if the first response was lost; that counts as one use of the token, not two.
  const isRetry = isEnrolled && hasSameKey
  const token = requireUsableToken(state, command, isRetry)

  // A node that was ever revoked needs a token issued for its name, because a token for any node
  // may have leaked together with the node key.
  const wasEverRevoked = Boolean(state.hostKeys.get(name)?.certificateGeneration)
  if (wasEverRevoked && token.node !== name) throw certificateRevoked(name)

  if (isRevoked(state, name)) return readmitNode(state, command, token)

  if (isEnrolled && !hasSameKey) throw nodeNameTaken(name)

  if (isRetry) return draft.decision({ name })

  draft.put('node', name, newNode(command))
  draft.event('Normal', 'NodeEnrolled', `node/${name}`, `joined with token ${token.id}`)

  // Store the hash of the node's key, by which a repeated enrollment is recognized. A token that
  // was issued for this node alone is recorded, so that it is deleted with the node.
  draft.put('machine', name, {
    machineKeySha256: command.machineKeySha256,
    ...(token.node === name && { joinTokenId: token.id }),
  })

  if (token.usesLeft !== undefined) {
    draft.put('joinToken', token.id, { ...token, usesLeft: token.usesLeft - 1 })
  }

  return draft.decision({ name })
}

/** The error for a server that tries to join under the name of a node with a different key. */
function nodeNameTaken(name: string): KeelsonError {
  return new KeelsonError('ALREADY_EXISTS', `another server has already joined as node "${name}"`, {
    details: [
      `if this is that server, reinstalled, it keeps its data with: keelson node add ADDRESS --agent-only --name ${name} --reinstalled`,
      `without SSH: keelson node revoke ${name}, then join with a new token from keelson cluster join-token create --node ${name}`,
      `if that server is permanently gone: keelson node delete ${name}`,
    ],
  })
}

/**
 * Returns the join token of an enrollment, or throws if it is unknown, expired, used up or for
 * another node. A node that repeats its enrollment (`isRetry`) may present a used-up token, because
 * its first attempt may have taken the last use.
 */
function requireUsableToken(
  state: StateView,
  command: CommandOf<'EnrollNode'>,
  isRetry: boolean,
): JoinToken {
  const token = state.joinTokens.get(command.joinTokenId)
  // An unknown ID and a wrong secret get the same message, so that guessing reveals nothing.
  if (!token || token.secretSha256 !== command.joinSecretSha256) {
    throw new KeelsonError('UNAUTHENTICATED', 'the join token is not known')
  }

  if (token.expiresAt <= command.stamp.now) {
    throw new KeelsonError(
      'UNAUTHENTICATED',
      `the join token expired at ${new Date(token.expiresAt).toISOString()}`,
    )
  }

  if (token.usesLeft === 0 && !isRetry) {
    throw new KeelsonError('UNAUTHENTICATED', 'the join token has been used up')
  }

  if (token.node !== '' && token.node !== command.node) {
    throw new KeelsonError('PERMISSION_DENIED', `the join token is for node "${token.node}"`)
  }

  return token
}

/** The record of a newly enrolled node. Its status stays empty until its agent first connects. */
function newNode({ node, labels, stamp }: CommandOf<'EnrollNode'>): Node {
  return {
    meta: newMeta(node, labels, stamp),
    spec: { schedulable: true, profile: '' },
    status: {
      phase: 'Pending',
      conditions: [],
      agentVersion: '',
      address: '',
      desiredGeneration: 0,
      appliedGeneration: 0,
      capabilities: [],
      os: '',
      simulated: false,
      bootId: '',
    },
  }
}

/** Marks a node Online when its agent opens a session, and stores the details that it reports. */
export function decideRecordHello(state: StateView, command: CommandOf<'RecordHello'>): Decision {
  const { address, stamp } = command
  const node = state.nodes.get(command.hello.node)
  const hello = withReachableAddress(command.hello, node, address)
  if (!node || node.meta.deletionRequestedAt !== undefined) {
    throw new KeelsonError('PERMISSION_DENIED', `node "${hello.node}" is not enrolled here`, {
      details: ['it was deleted; join it again with a new token'],
    })
  }

  if (isRevoked(state, hello.node)) throw certificateRevoked(hello.node)

  const cluster = state.cluster.get('info')
  if (hello.clusterId !== '' && hello.clusterId !== cluster?.clusterId) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `node "${hello.node}" holds data of cluster ${hello.clusterId}, but this is cluster ${cluster?.clusterId}`,
    )
  }

  const draft = createDraft(state, stamp)
  if (node.status.bootId !== '' && node.status.bootId !== hello.bootId) {
    draft.event('Normal', 'NodeRebooted', `node/${hello.node}`, `boot id ${hello.bootId}`)
    recordReboot(draft, hello.node)
  }

  // The node's DRBD configuration depends on its replication details, such as its address. If they
  // have changed, the node needs a new desired state.
  if (
    hasReplicationChanged(node, hello, address) &&
    state.nodeIndex.volumesOn(hello.node).size > 0
  ) {
    draft.touchNode(hello.node)
  }

  const connected = withSystemDisk(draft, withHello(node, hello, address), hello.systemDiskProblem)
  checkCanEncrypt(state, connected)
  putPhase(draft, connected, 'Online', 'the agent is connected')
  return draft.decision({ name: hello.node })
}

/** Reports that a second agent uses a node's identity; has no other effect. */
export function decideReportClone(
  state: StateView,
  { addresses: [connectedAddress, rejectedAddress], node, stamp }: CommandOf<'ReportClone'>,
): Decision {
  const draft = createDraft(state, stamp)
  draft.event(
    'Warning',
    'NodeCloned',
    `node/${node}`,
    `two agents use this node's identity: ${connectedAddress} stays connected and ${rejectedAddress} is rejected; ` +
      'stop the cloned agent, remove its data directory and join it under a new name',
  )

  return draft.decision({ name: node })
}

/**
 * Returns the agent's hello with a replication address that peers can reach. An agent that starts
 * before its network or DNS reports a local-only address, such as loopback. That is replaced by the
 * node's previous address, or else by the address from which the agent has connected.
 */
function withReachableAddress(hello: Hello, node: Node | undefined, connectedFrom: string): Hello {
  const { replication } = hello
  if (!replication || hello.simulated || !isLocalOnlyAddress(replication.address)) return hello

  const address = [node?.status.replication?.address, connectedFrom].find(
    (candidate) => candidate && !isLocalOnlyAddress(candidate),
  )

  return address ? { ...hello, replication: { ...replication, address } } : hello
}

/** Returns the node with the versions, capacity and addresses from its agent's hello message. */
function withHello(node: Node, hello: Hello, address: string): Node {
  const { agentVersion, capabilities, os, simulated, bootId, cpuCount, memoryBytes } = hello

  // `storageBytes` is derived from the node's pools when the API reads the node.
  const capacity = { cpuMillis: cpuCount * 1000, memoryBytes, storageBytes: 0 }

  // Strip the optional fields, so that a value that the agent no longer reports does not linger.
  const {
    replication: _,
    transferAddress: __,
    hypervisor: previousHypervisor,
    ...status
  } = node.status

  // A restarted agent connects before it has probed libvirt, so its hello may lack the hypervisor.
  // Keep the previous details if the agent's version and the node's boot are the same.
  const isAgentRestart = agentVersion === status.agentVersion && bootId === status.bootId
  const hypervisor = hello.hypervisor ?? (isAgentRestart ? previousHypervisor : undefined)
  const allCapabilities = [...new Set([...capabilities, ...(hello.itemKinds ?? [])])]

  return {
    ...node,
    status: {
      ...status,
      agentVersion,
      capabilities: allCapabilities,
      os,
      simulated,
      bootId,
      address,
      capacity,
      ...(hypervisor && { hypervisor }),
      ...(hello.replication && { replication: hello.replication }),
      ...(hello.transferAddress && { transferAddress: hello.transferAddress }),
    },
  }
}

/**
 * Whether the hello has other replication details, such as the DRBD address, than the node's
 * record. If so, the node's peers need new desired states too. Separate RefreshDocuments commands
 * update them, because they may not fit in one transaction.
 */
export function hasReplicationChanged(node: Node, hello: Hello, connectedFrom: string): boolean {
  return !sameData(
    node.status.replication,
    withReachableAddress(hello, node, connectedFrom).replication,
  )
}

/** Increments the generation of nodes whose desired state changed because of a peer. */
export function decideRefreshDesiredStates(
  state: StateView,
  command: CommandOf<'RefreshDocuments'>,
): Decision {
  const draft = createDraft(state, command.stamp)
  for (const node of command.nodes) {
    if (state.nodes.has(node)) draft.touchNode(node)
  }

  return draft.decision({ name: '' })
}

/** Records the phase that the node controller has derived from a node's liveness. */
export function decideSetNodePhase(state: StateView, command: CommandOf<'SetNodePhase'>): Decision {
  const draft = createDraft(state, command.stamp)
  const node = state.nodes.get(command.node)
  if (node && node.status.phase !== command.phase) {
    putPhase(draft, node, command.phase, command.reason)
  }

  return draft.decision({ name: command.node })
}

/**
 * Stores the node with the given phase and a matching Ready condition. Emits an event if the phase
 * has changed, and writes nothing if the record is unchanged.
 */
function putPhase(draft: Draft, node: Node, phase: Node['status']['phase'], message: string): void {
  const { name } = node.meta
  const isOnline = phase === 'Online'

  // The Replaced condition tracks the rebuild of a lost node's replicas, and ends on its return.
  const retainedConditions = isOnline
    ? node.status.conditions.filter(({ type }) => type !== REPLACED)
    : node.status.conditions

  const conditions = setCondition(
    retainedConditions,
    {
      type: 'Ready',
      status: isOnline ? 'True' : 'False',
      reason: isOnline ? 'AgentOnline' : 'AgentSilent',
      message,
    },
    draft.stamp.now,
  )

  if (draft.state.nodes.get(name)?.status.phase !== phase) {
    draft.event(phase === 'Offline' ? 'Warning' : 'Normal', `Node${phase}`, `node/${name}`, message)
  }

  // A confirmation that the node is off covers only one offline period, so it is dropped here.
  // `offlineSince` is kept only while the node is Offline.
  const { confirmedOff: _, offlineSince = draft.stamp.now, ...status } = node.status
  const next = {
    ...node,
    status: { ...status, phase, conditions, ...(phase === 'Offline' && { offlineSince }) },
  }
  if (!sameData(next, draft.state.nodes.get(name))) draft.put('node', name, next)
}

/** Updates a node's labels, taints, cordon, hardware profile and witness role. */
export function decideUpdateNode(state: StateView, command: CommandOf<'UpdateNode'>): Decision {
  const { node: name, stamp } = command
  const draft = createDraft(state, stamp)
  const node = setWitness(draft, findNode(state, name), command.witness)

  const labels: Record<string, string> = { ...node.meta.labels, ...command.setLabels }
  for (const key of command.removeLabels) delete labels[key]
  checkLabels(labels)

  const schedulable = command.schedulable ?? node.spec.schedulable
  const taints = changedTaints(node.spec.taints ?? [], command)
  const taintsChanged = !sameData(taints, node.spec.taints ?? [])
  const profile = requestedProfile(draft, node, command)
  const labelsChanged = !sameData(labels, node.meta.labels)
  if (labelsChanged) checkNetworkLabels(state, node, labels)

  const profileChanged = profile !== node.spec.profile
  const isUnchanged =
    schedulable === node.spec.schedulable && !labelsChanged && !taintsChanged && !profileChanged

  // The draft may still hold a change of the witness role.
  if (isUnchanged) return draft.decision({ name })

  // An empty list of taints is stored as an absent field. Uncordoning also ends maintenance mode.
  const { taints: _, ...spec } = node.spec
  draft.put('node', name, {
    ...(schedulable ? withoutMaintenance(node) : node),
    meta: { ...node.meta, labels, generation: node.meta.generation + 1 },
    spec: { ...spec, profile, schedulable, ...(taints.length > 0 && { taints }) },
  })

  const endsMaintenance = schedulable && node.status.maintenanceUntil !== undefined
  if (endsMaintenance) {
    endDrain(draft, `node/${name}`, 'Cancelled', `${name} is back in service`)
  }

  if (schedulable !== node.spec.schedulable) {
    draft.event(
      'Normal',
      schedulable ? 'NodeUncordoned' : 'NodeCordoned',
      `node/${name}`,
      schedulable ? 'marked schedulable' : 'marked unschedulable',
    )
  }

  if (taintsChanged) {
    draft.event(
      'Normal',
      'NodeTainted',
      `node/${name}`,
      taints.map(formatTaint).join(', ') || 'all taints removed',
    )
  }

  if (labelsChanged) draft.event('Normal', 'NodeLabelled', `node/${name}`, JSON.stringify(labels))
  if (profileChanged) draft.event('Normal', 'NodeProfileSet', `node/${name}`, profile || 'none')
  return draft.decision({ name })
}

/**
 * The name of the node's hardware profile after the update. An undefined `profile` keeps the
 * current profile, and an empty name unassigns it. Built-in profiles that the command brings
 * (`adopted`) are stored first. Throws NOT_FOUND for an unknown profile.
 */
function requestedProfile(
  draft: Draft,
  { spec }: Node,
  { adopted = [], profile }: CommandOf<'UpdateNode'>,
): string {
  if (profile === undefined) return spec.profile
  if (profile === '') return ''

  adoptProfiles(draft, adopted)
  requireFound(draft.get('hardwareProfile', profile), 'hardware profile', profile)
  return profile
}

/** A node's taints after the command, which removes by key and replaces by key and effect. */
function changedTaints(
  before: readonly Taint[],
  { removeTaints = [], setTaints = [] }: CommandOf<'UpdateNode'>,
): readonly Taint[] {
  checkTaints(setTaints)
  const remaining = before.filter(({ key }) => !removeTaints.includes(key))
  return canonicalTaints([...remaining, ...setTaints])
}

/**
 * Sorts taints by key and effect and removes duplicates, of which the last wins. Throws
 * INVALID_ARGUMENT for an invalid taint.
 */
export function canonicalTaints(taints: readonly Taint[]): readonly Taint[] {
  const byKeyAndEffect = new Map(taints.map((taint) => [`${taint.key}:${taint.effect}`, taint]))
  return checkTaints([...byKeyAndEffect.keys()].sort().map((key) => byKeyAndEffect.get(key)!))
}

/**
 * Deletes a node that has no pools, replicas or VMs and is not online. Its desired-state generation
 * stays in the store, so that the generation for this node name never decreases.
 */
export function decideDeleteNode(state: StateView, command: CommandOf<'DeleteNode'>): Decision {
  const { node: name, stamp } = command
  const node = findNode(state, name)
  const pools = state.nodeIndex.poolsOn(name).size
  const replicas = state.nodeIndex.volumesOn(name).size
  const vms = state.nodeIndex.vmsOn(name).size
  if (pools + replicas + vms > 0) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `node "${name}" still has ${pools} pools, ${replicas} replicas and ${vms} VMs`,
      { reason: 'in-use', details: ['delete or move them first'] },
    )
  }

  if (node.status.phase === 'Online') {
    throw new KeelsonError('FAILED_PRECONDITION', `node "${name}" is Online`, {
      reason: 'in-use',
      details: ['stop its agent before deleting the node'],
    })
  }

  refuseUnfencedGuests(state, name, 'cannot be deleted')

  const draft = createDraft(state, stamp)
  endDrain(draft, `node/${name}`, 'Succeeded', `${name} is empty`)
  draft.remove('node', name)

  // The "machine" record identifies the node's key. It is not a VM.
  draft.remove('machine', name)
  listAsDeleted(draft, name)
  deleteInventory(draft, name)
  draft.event('Normal', 'NodeDeleted', `node/${name}`, 'forgotten')
  return draft.decision({ name })
}
