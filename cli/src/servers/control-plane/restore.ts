/**
 * Stops the coordinators, restores their store and starts them. If etcd has no quorum, it is
 * created anew first. No coordinator starts before the store is whole, so a repeat is always safe.
 */
import type { RestoreReport } from '@keelson/shared/archive'
import type { Session } from '../../verb/index.ts'
import {
  inParallel,
  naming,
  runOn,
  type StepListener,
  untilStable,
  writeFiles,
} from '../host/index.ts'
import { syncCoordinators } from './coordinators.ts'
import { configureEtcd, createEtcdAuthority, readEtcdAuthority } from './etcd-config.ts'
import { bootstrapEtcd, memberAt, untilEtcdServes } from './etcd-members.ts'
import { inspectServers } from './inspect.ts'
import { COORDINATOR_DATA, RECOVERY_MARK, RELEASE_DIRECTORY } from './layout.ts'
import { deliverRelease, type Release, selectRelease } from './release.ts'
import { type RestoreInput, runRestoreProgram } from './restore-input.ts'
import type { RestoreServer, RestoreTargets } from './restore-targets.ts'
import { disableCoordinator, discardEtcdData, installEtcdUnits } from './services.ts'
import { growEtcd } from './set-up.ts'

/** The parts of a restore that the command supplies. */
export interface RestoreSteps {
  /** Called once no coordinator runs, so that the archives are final. */
  readInput(): Promise<RestoreInput>
  /** The release to install first, and where. */
  readonly install?:
    | { readonly release: Release; readonly servers: readonly RestoreServer[] }
    | undefined
  readonly report: StepListener
}

/** The caller holds the servers' locks, and has checked the input with a dry run. */
export function restoreControlPlane(
  session: Session,
  targets: RestoreTargets,
  steps: RestoreSteps,
): Promise<RestoreReport> {
  const restore = targets.store === 'Own' ? restoreOwnStore : restoreManagedEtcd
  return restore(session, targets, steps)
}

async function restoreOwnStore(
  session: Session,
  targets: RestoreTargets,
  steps: RestoreSteps,
): Promise<RestoreReport> {
  await stopCoordinators(targets, steps)
  const result = await write(targets, steps)

  await inParallel(targets.servers, async (server) => {
    steps.report(server.name, 'starting the coordinator')
    await runOn(server, 'systemctl enable -q --now keelson-coordinator')
    await untilStable(session, server, 'keelson-coordinator', async () => true)
  })

  return result
}

async function restoreManagedEtcd(
  session: Session,
  targets: RestoreTargets,
  steps: RestoreSteps,
): Promise<RestoreReport> {
  const { servers, writer } = targets
  const { install, report } = steps

  // The mark keeps other commands from starting a coordinator on an unfinished store.
  const mark = { path: RECOVERY_MARK, content: '', mode: '644' }
  await inParallel(servers, (server) => writeFiles(server, [mark]))
  await stopCoordinators(targets, steps)

  for (const server of install?.servers ?? []) {
    report(server.name, 'installing the release')
    await naming(server.name, deliverRelease(server.host, install!.release))
    await selectRelease(server, install!.release)
  }

  if (targets.store === 'NoQuorum') await createEtcd(session, targets, report)

  await runOn(writer, `install -d -m 700 -o keelson -g keelson ${COORDINATOR_DATA}`)
  const installed = { ...writer.installed, program: `${RELEASE_DIRECTORY}/keelson-coordinator` }
  const result = await write({ ...targets, writer: { ...writer, installed } }, steps)

  const voters = await joinMembers(session, targets, report)
  await syncCoordinators(session, await inspectServers(servers), voters, report)
  await inParallel(servers, (server) => runOn(server, `rm -f ${RECOVERY_MARK}`))
  return result
}

/** They stay stopped across a reboot. */
async function stopCoordinators({ servers }: RestoreTargets, steps: RestoreSteps): Promise<void> {
  await inParallel(servers, async (server) => {
    if (server.state.isCoordinatorRunning) steps.report(server.name, 'stopping the coordinator')

    await disableCoordinator(server)
  })
}

async function write(targets: RestoreTargets, steps: RestoreSteps): Promise<RestoreReport> {
  const input = await steps.readInput()
  steps.report(targets.writer.name, 'restoring the cluster state')
  return runRestoreProgram(targets, input, { dryRun: false })
}

/** The new CA keeps out the former members that were not named. */
async function createEtcd(
  session: Session,
  { servers, writer }: RestoreTargets,
  report: StepListener,
): Promise<void> {
  // All old data is moved aside first, so that a repeat never meets members of two clusters.
  await inParallel(servers, discardEtcdData)

  report(writer.name, 'creating the etcd cluster')
  await prepareMember(session, writer, await createEtcdAuthority(session.terminal.clock))
  await bootstrapEtcd(session, writer)
}

/** Makes the other servers voters, and returns the addresses of all voters. */
async function joinMembers(
  session: Session,
  { servers, writer }: RestoreTargets,
  report: StepListener,
): Promise<string[]> {
  const voters = (await untilEtcdServes(session, writer)).filter(({ isLearner }) => !isLearner)
  const joining = servers.filter(({ address }) => !memberAt(voters, address))
  if (joining.length === 0) return voters.map(({ address }) => address)

  const authorityPem = await readEtcdAuthority(writer)
  await inParallel(joining, async (server) => {
    await discardEtcdData(server)
    await prepareMember(session, server, authorityPem)
  })

  return growEtcd(session, await inspectServers(servers), report)
}

async function prepareMember(
  { terminal }: Session,
  server: RestoreServer,
  authorityPem: string,
): Promise<void> {
  await configureEtcd(server, authorityPem, terminal.clock)
  await installEtcdUnits(server)
}
