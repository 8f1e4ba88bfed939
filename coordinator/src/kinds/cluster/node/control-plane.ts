/**
 * Checks whether a coordinator and etcd's quorum would remain if given servers were lost or
 * rebooted.
 */
import { isPlatformReady, PLATFORM_ROLE_LABEL } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'

/** A coordinator, or a voting member of etcd. */
export interface ControlPlaneMember {
  readonly address: string
  /** Its node, or its host name if it does not run on a node. */
  readonly server: string
  readonly isDown: boolean
}

/** Where the control plane runs. */
export interface ControlPlane {
  readonly coordinators: readonly ControlPlaneMember[]
  /** Empty with the embedded store. */
  readonly voters: readonly ControlPlaneMember[]
}

/** Why the control plane would stop. */
export interface Outage {
  readonly reason: 'NoCoordinator' | 'NoEtcdQuorum'
  readonly problem: string
  readonly remedy: string
}

/**
 * Lists how the control plane would fail without `lostServers`: no coordinator is left, or etcd
 * loses quorum. `voters` are etcd's voting members. Empty if the loss causes neither.
 */
export function outagesWithout(
  { coordinators, voters }: ControlPlane,
  lostServers: readonly string[],
): readonly Outage[] {
  const isLost = ({ server }: ControlPlaneMember): boolean => lostServers.includes(server)
  const remains = (member: ControlPlaneMember): boolean => !member.isDown && !isLost(member)

  /**
   * Advises bringing back the members that are down on other servers, or else returns `fallback`.
   */
  function remedy(members: readonly ControlPlaneMember[], fallback: string): string {
    const down = members.filter((member) => member.isDown && !isLost(member))
    return down.length > 0
      ? `bring ${down.map(({ address }) => address).join(', ')} back`
      : fallback
  }

  const outages: Outage[] = []
  if (coordinators.some(isLost) && !coordinators.some(remains)) {
    outages.push({
      reason: 'NoCoordinator',
      problem: 'no coordinator would be left',
      remedy: remedy(coordinators, 'run coordinators on three servers, with etcd'),
    })
  }

  const remainingVotes = voters.filter(remains).length
  if (voters.some(isLost) && remainingVotes * 2 <= voters.length) {
    outages.push({
      reason: 'NoEtcdQuorum',
      problem: `etcd would lose quorum, with ${remainingVotes} of ${voters.length} members left`,
      remedy: remedy(voters, 'run one etcd member on each of three servers'),
    })
  }

  return outages
}

/** The etcd members of the Kubernetes cluster that `platform install` has set up. */
export function kubernetesVoters(state: StateView): readonly ControlPlaneMember[] {
  return [...state.nodes.values()]
    .filter(({ meta }) => meta.labels[PLATFORM_ROLE_LABEL] === 'control-plane')
    .map(({ meta, status }) => ({
      address: `Kubernetes on ${meta.name}`,
      server: meta.name,
      isDown: status.phase !== 'Online' || !isPlatformReady(meta.labels, status.bootId),
    }))
}

/**
 * The outage of Kubernetes' etcd that losing the node would cause; empty if etcd keeps its quorum.
 */
export function kubernetesOutages(
  voters: readonly ControlPlaneMember[],
  ...nodes: readonly string[]
): readonly Outage[] {
  return outagesWithout({ coordinators: [], voters }, nodes).map((outage) => ({
    ...outage,
    problem: `Kubernetes' ${outage.problem}`,
  }))
}

/**
 * The reasons why rebooting the node would stop the coordinators, their etcd or Kubernetes' etcd,
 * one sentence each. Empty if the reboot is safe for all three.
 */
export function controlPlaneBlockers(
  state: StateView,
  plane: ControlPlane,
  node: string,
): readonly string[] {
  /** A component's members as the check should see them; empty to exempt the component. */
  function membersToCheck(members: readonly ControlPlaneMember[]): readonly ControlPlaneMember[] {
    // A component that runs only on this node is exempt, because waiting would never help.
    if (members.every(({ server }) => server === node)) return []

    // A member on an offline node counts as down even if it responds: it may be shutting down.
    return members.map((member) =>
      state.nodes.get(member.server)?.status.phase === 'Offline'
        ? { ...member, isDown: true }
        : member,
    )
  }

  const planeToCheck = {
    coordinators: membersToCheck(plane.coordinators),
    voters: membersToCheck(plane.voters),
  }

  // A Kubernetes that has lost its quorum already must not hold up the repair of its nodes.
  const voters = membersToCheck(kubernetesVoters(state))
  const hasQuorum = voters.filter(({ isDown }) => !isDown).length * 2 > voters.length

  const outages = [
    ...outagesWithout(planeToCheck, [node]),
    ...(hasQuorum ? kubernetesOutages(voters, node) : []),
  ]

  return outages.map(({ problem, remedy }) => `${problem}; ${remedy} first`)
}
