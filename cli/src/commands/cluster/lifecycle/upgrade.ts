/** `keelson cluster upgrade`: a rolling upgrade of the coordinators, fencers and agents. */

import { NodePhase } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { compareVersions } from '@keelson/shared/model'
import {
  agentFlag,
  coordinatorService,
  deliverRelease,
  etcdRestartProblems,
  findAgent,
  findRelease,
  inParallel,
  NODE_REPAIRS,
  naming,
  type PackedAgent,
  type Release,
  readReleaseDropIn,
  readStatus,
  refuseProblems,
  releaseFlag,
  requireLinuxWorkstation,
  restartEtcd,
  runsRelease,
  type UpgradeTarget,
  untilStatus,
  upgradeService,
} from '../../../servers/index.ts'
import { defineVerb, negatable, type Session, type Verb } from '../../../verb/index.ts'
import { untilHealthy } from '../../node/agent-health.ts'
import { nodesBy } from '../../node/targets.ts'
import { upgradeAgent } from '../../node/upgrade.ts'
import { requireUpgradeWindow } from '../../node/upgrade-window.ts'
import { type ControlPlane, discover, requireHealthyEtcd, requireLogin } from './discovery.ts'
import { findOutdatedFencers, upgradeFencers } from './fencers.ts'
import { createLogins, type Logins, loginFlags } from './logins.ts'
import { approve, printOutcome, reporter } from './prompts.ts'
import { backUpBefore } from './safety-backup.ts'
import { saveArchiveKey } from './saved-key.ts'

const RECONNECT_MS = 300_000

/** The findings with which 0.5.0 reports a restore that is not finished. */
const OPEN_RESTORE: readonly string[] = [
  'RestoreAwaitsNode',
  'RestoreHoldsDeletions',
  'VmUnmanaged',
]

export const upgrade: Verb = defineVerb({
  name: 'upgrade',
  summary: "upgrade coordinators, fencers and agents to this CLI's release",
  description:
    'Backs up the cluster state, then upgrades the standbys, the leader, the fencers and the ' +
    'agents, one at a time. VMs keep running. A server that fails is rolled back, and the ' +
    'upgrade stops. Repeat the command to resume it.',
  flags: {
    agents: negatable('upgrade only the control plane and the fencers'),
    release: releaseFlag,
    agent: agentFlag,
    ...loginFlags,
  },
  examples: [
    'cluster upgrade --dry-run',
    'cluster upgrade',
    'cluster upgrade --ssh n1=ssh://admin@10.0.0.1',
  ],
  async run({ flags, session }) {
    if (!flags.release || (flags.agents && !flags.agent)) requireLinuxWorkstation()

    const status = await readStatus(session)
    requireUpgradeWindow(status, await nodesBy(session, ''))
    requireNoOpenRestore(status)

    using logins = createLogins(session, flags)
    const plane = await discover(session, logins)
    requireHealthyEtcd(plane)

    const servers = plane.listed.map(
      (one): UpgradeTarget => ({ ...requireLogin(one), apiAddress: one.apiAddress }),
    )

    const release = await findRelease(session, flags.release)
    const pending = upgradeOrder(servers, plane.status.leader, release)
    for (const server of pending) {
      if (!server.state.isManaged) await readReleaseDropIn(server)
    }

    const members = plane.etcd?.healthy ?? []
    refuseProblems(etcdRestartProblems(members))

    const outdated = members.filter(({ state }) => state.isEtcdOutdated)
    const { fencers, skippedFencers } = await findOutdatedFencers(session, logins, plane, release)
    const hasAgents = flags.agents && plane.nodes.length > 0
    const plan = [
      ...pending.map(({ name, role }) => `Upgrade the ${role} on ${name}.`),
      ...outdated.map(({ name }) => `Restart etcd on ${name}, whose Debian package has changed.`),
      ...fencers.map(({ name }) => `Upgrade the fencer on ${name}.`),
      ...(hasAgents ? ['Upgrade each agent that differs from this release.'] : []),
      ...(hasAgents ? NODE_REPAIRS.map(({ summary }) => `Where needed, ${summary}.`) : []),
    ]
    if (!(await approve(session, plan, flags))) return

    const agent = hasAgents ? await findAgent(session, flags.agent) : undefined
    const report = reporter(session)
    await inParallel(pending, (server) => deliver(session, plane, server, release))

    const backup =
      pending.length + outdated.length > 0 ? await backUpBefore(session, 'upgrade') : undefined

    for (const server of pending) {
      await upgradeService(session, server, coordinatorService(session, server, release, report))
    }

    for (const server of outdated) {
      report(server.name, 'restarting etcd')
      await restartEtcd(session, server, members)
    }

    const { clusterId, version } = await untilStatus(session, 'a leader')
    await saveArchiveKey(session)
    await upgradeFencers(session, plane, fencers, release)

    const nodes = agent ? await upgradeAgents(session, logins, plane, agent) : []
    const fields = {
      version,
      backup,
      servers: pending.map(({ name }) => name),
      fencers: fencers.map(({ name }) => name),
      skippedFencers,
      nodes,
    }

    await printOutcome(session, `cluster/${clusterId}`, `runs ${version}`, fields)
  },
})

/**
 * The servers that lack the release: first one whose upgrade was interrupted, and the leader last.
 * Raises FAILED_PRECONDITION if another coordinator is down.
 */
export function upgradeOrder(
  servers: readonly UpgradeTarget[],
  leader: string,
  release: Release,
): UpgradeTarget[] {
  const down = servers.find(
    (one) =>
      one.role === 'coordinator' && !one.state.isCoordinatorRunning && !one.state.isUpgrading,
  )
  if (down) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `the coordinator on ${down.name} is not running`,
      {
        details: ['start or remove it first; see there: journalctl -u keelson-coordinator'],
      },
    )
  }

  function rank(server: UpgradeTarget): number {
    if (server.state.isUpgrading) return 0
    if (server.role === 'witness') return 3
    return server.apiAddress === leader ? 2 : 1
  }

  return servers.filter((one) => !runsRelease(one, release)).sort((a, b) => rank(a) - rank(b))
}

/** The new release would give no orders until the differences of that restore are accepted. */
function requireNoOpenRestore(status: ControlPlane['status']): void {
  const open = status.findings.filter(({ reason }) => OPEN_RESTORE.includes(reason))
  if (open.length === 0) return

  throw new KeelsonError('FAILED_PRECONDITION', 'a restore of the cluster state is not finished', {
    details: [
      ...open.map(({ command, summary }) => `${summary}: ${command}`),
      `use the CLI of ${status.version} for that`,
    ],
  })
}

async function deliver(
  session: Session,
  { status }: ControlPlane,
  { host, name }: UpgradeTarget,
  release: Release,
): Promise<void> {
  reporter(session)(name, 'uploading the release')
  const version = await naming(name, deliverRelease(host, release))
  if (compareVersions(version, status.version) >= 0) return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the cluster runs ${status.version}, which is newer than ${version}`,
    {
      details: ['instead of a downgrade: docs/how-to/operate/upgrade.md#downgrade'],
    },
  )
}

/** Returns the nodes that it has upgraded. Raises at the end if some were offline. */
async function upgradeAgents(
  session: Session,
  logins: Logins,
  { nodes }: ControlPlane,
  agent: PackedAgent,
): Promise<string[]> {
  const upgraded: string[] = []
  const offline: string[] = []
  for (const { meta, status } of nodes) {
    const name = meta?.name ?? ''
    if (status?.phase !== NodePhase.NODE_PHASE_ONLINE) {
      offline.push(name)
      continue
    }

    // It may still be reconnecting to the new leader.
    await untilHealthy(session, name, new Map(), session.givenTimeoutMs ?? RECONNECT_MS)
    const address = await logins.addressOf(name, status.address)
    if (await upgradeAgent(session, name, agent, { ...logins.values, address, dryRun: false })) {
      upgraded.push(name)
    }
  }

  if (offline.length === 0) return upgraded
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `offline nodes were not upgraded: ${offline.join(', ')}`,
    {
      details: ['everything else is upgraded; repeat the command when they are back'],
    },
  )
}
