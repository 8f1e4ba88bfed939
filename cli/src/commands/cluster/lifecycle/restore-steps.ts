/** Checks a restore, asks for confirmation, carries it out and updates the CLI's context. */
import { ClusterServiceService } from '@keelson/shared/api'
import type { RestoreReport } from '@keelson/shared/archive'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { exists } from '@keelson/shared/exec'
import { endpointOf } from '@keelson/shared/model'
import { createClient } from '../../../client/index.ts'
import {
  type Credentials,
  parseContexts,
  readContextFile,
  saveCredentials,
} from '../../../context/index.ts'
import {
  API_PORT,
  type ArchiveCopy,
  findRelease,
  findRestoreTargets,
  installStateBackups,
  naming,
  type RestoreInput,
  type RestoreServer,
  type RestoreSteps,
  type RestoreTargets,
  recordNode,
  requireNodeLibraries,
  restoreControlPlane,
  runOn,
  runRestoreProgram,
  waitFor,
} from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'
import { createLogins, type LoginValues } from './logins.ts'
import { installControlPlanePackages, type NewServerValues } from './new-server.ts'
import { approve, printOutcome, reporter } from './prompts.ts'
import { type RestoreFiles, readLocalInput } from './restore-files.ts'
import {
  controlPlaneAmong,
  fetchArchives,
  type NamedServer,
  openNamedServers,
} from './restore-servers.ts'
import { savedKeyPath } from './saved-key.ts'

/** What the operator has asked for. Paths are absolute. */
export interface RestoreRequest extends LoginValues, NewServerValues, RestoreFiles {
  readonly urls: readonly string[]
  /** Flags about the archives, for the coordinator's `restore`. */
  readonly archiveFlags?: readonly string[]
  readonly withoutArchive: boolean
  readonly keepTokens: boolean
  readonly release: string | undefined
  readonly yes: boolean
}

const PROBE_MS = 10_000

/** Changes nothing until the coordinator's program has accepted all input in a dry run. */
export async function restoreCluster(session: Session, request: RestoreRequest): Promise<void> {
  const localArchives = await readLocalInput(request)
  using logins = createLogins(session, request)
  const named = await openNamedServers(logins, request.urls)
  const members = await controlPlaneAmong(session, logins, named, request)
  const targets = await findRestoreTargets(members)
  const install = await chooseInstallation(session, targets, request)
  const readInput = (): Promise<RestoreInput> => gatherInput(session, named, localArchives, request)

  session.progress.show('checking the archives and the backup')
  const release = install?.servers.includes(targets.writer) ? install.release : undefined
  if (release && request.dryRun) {
    await naming(targets.writer.name, requireNodeLibraries(targets.writer.host))
  }

  const planned = await runRestoreProgram(targets, await readInput(), { dryRun: true, release })
  requireOneCluster(named, planned)
  if (targets.store === 'NoQuorum') await requireLostEtcd(session, targets, planned, request)
  if (!(await approve(session, [...planned.lines, ...describe(targets, install)], request))) return

  const isManaged = targets.store !== 'Own'
  if (isManaged) await installControlPlanePackages(session, targets.writer)

  const report = reporter(session)
  const result = await restoreControlPlane(session, targets, { readInput, install, report }).catch(
    (error) => {
      session.progress.warn('the coordinators may be stopped; repeat the command to resume')
      throw error
    },
  )

  for (const line of result.lines) session.progress.note(line)

  for (const server of isManaged ? members : []) {
    await recordNode(session.terminal, server.name, server.url)

    if (
      server.role === 'coordinator' &&
      server.state.joinedAt === 0 &&
      !server.state.isCoordinatorRunning
    ) {
      await announce(session, server)
    }
  }

  await updateContext(session, targets)

  const { clusterId, isRolledForward, lines } = result
  const outcome = isRolledForward ? 'rolled forward' : 'restored from the backup'
  await printOutcome(session, `cluster/${clusterId}`, outcome, { isRolledForward, lines })
}

/** Servers keep their release, unless it cannot restore or the operator names one. */
async function chooseInstallation(
  session: Session,
  { servers, store }: RestoreTargets,
  request: RestoreRequest,
): Promise<RestoreSteps['install']> {
  const lacking = servers.filter(
    ({ installed, state }) => request.release || !state.isManaged || !installed.readsArchives,
  )
  if (store === 'Own' || lacking.length === 0) return undefined
  return { release: await findRelease(session, request.release), servers: lacking }
}

async function gatherInput(
  session: Session,
  servers: readonly NamedServer[],
  localArchives: readonly ArchiveCopy[],
  request: RestoreRequest,
): Promise<RestoreInput> {
  const { archiveFlags = [], backupFile, withoutArchive } = request
  const archives = withoutArchive ? [] : [...(await fetchArchives(servers)), ...localArchives]
  if (archives.length === 0 && !backupFile) {
    throw new KeelsonError('NOT_FOUND', 'none of these servers has an archive', {
      details: ['name the nodes that keep it, or pass a backup'],
    })
  }

  const saved = savedKeyPath(session, servers.find((one) => one.clusterId)?.clusterId ?? '')
  const keyFile = request.keyFile ?? ((await exists(saved)) ? saved : undefined)
  const flags = [
    ...(archives.length > 0 ? archiveFlags : []),
    ...(request.keepTokens ? ['--keep-tokens'] : []),
  ]

  return { backupFile, keyFile, triesServerBackup: !request.keyFile, archives, flags }
}

function requireOneCluster(servers: readonly NamedServer[], { clusterId }: RestoreReport): void {
  const other = servers.find((one) => ![clusterId, ''].includes(one.clusterId))
  if (!other) return

  const problem = `${other.name} belongs to cluster ${other.clusterId}, not to ${clusterId}`
  throw new KeelsonError('FAILED_PRECONDITION', problem)
}

/** Refuses to replace an etcd that still serves elsewhere, or that is newer than the backup. */
async function requireLostEtcd(
  session: Session,
  { servers }: RestoreTargets,
  { clusterId, isRolledForward }: RestoreReport,
  { withoutArchive }: RestoreRequest,
): Promise<void> {
  const survivor = servers.find(({ state }) => state.hasEtcdData && !state.isRecovering)
  if (survivor && !isRolledForward && !withoutArchive) {
    const problem = `the etcd data on ${survivor.name} may be newer than the backup`
    throw new KeelsonError('FAILED_PRECONDITION', problem, {
      details: ['use it with keelson cluster recover, or give it up with --without-archive'],
    })
  }

  const { status } = await session
    .client()
    .then((client) => client.call(ClusterServiceService.getClusterStatus, {}, PROBE_MS))
    .catch(() => ({ status: undefined }))
  if (!status?.leader || status.clusterId !== clusterId) return

  throw new KeelsonError('FAILED_PRECONDITION', `the cluster has a leader at ${status.leader}`, {
    details: ['add the SSH address of each coordinator and witness to the command'],
  })
}

function describe(
  { servers, store, writer }: RestoreTargets,
  install: RestoreSteps['install'],
): string[] {
  const namesOf = (some: readonly RestoreServer[]): string =>
    some.map(({ name }) => name).join(', ')

  const coordinators = namesOf(servers.filter(({ role }) => role === 'coordinator'))
  const voters = new Set(servers.flatMap(({ state }) => state.knownVoters))
  const absent = [...voters].filter((voter) => !servers.some(({ address }) => address === voter))
  const isRebuilt = store === 'NoQuorum'

  return [
    install && `Install the coordinator's release on ${namesOf(install.servers)}.`,
    isRebuilt
      ? `Create a new etcd on ${namesOf(servers)}. Its previous data is kept in /var/lib.`
      : `Replace the contents of the store. The previous ones are kept in ${writer.installed.dataDirectory} on ${writer.name}.`,
    isRebuilt &&
      absent.length > 0 &&
      `The members at ${absent.join(', ')} must be off, and are left out.`,
    `Restart the coordinators on ${coordinators}. VMs keep running.`,
  ].filter((line) => typeof line === 'string')
}

/** Completes a server that has become a coordinator. */
async function announce(session: Session, { address, host }: RestoreServer): Promise<void> {
  await installStateBackups(host)
  session.progress.warn(
    `unless a coordinator had this address before, no agent finds it: add ${endpointOf(address, API_PORT)} to KEELSON_SERVER in each node's /etc/keelson/agent.env, and restart keelson-agent`,
  )
}

/** Waits for a leader, and gives the workstation its addresses and, if needed, a valid token. */
async function updateContext(session: Session, { servers, store }: RestoreTargets): Promise<void> {
  const { progress, terminal } = session
  const coordinators = servers.filter(({ role }) => role === 'coordinator')

  // The addresses in the context of a coordinator that was set up by hand may be local ones.
  if (store === 'Own') {
    const { installed, name } = coordinators[0]!
    const path = `${installed.dataDirectory}/config.yaml`
    return progress.note(`If your token is refused, copy the admin token from ${path} on ${name}.`)
  }

  const addresses = coordinators.map(({ address }) => endpointOf(address, API_PORT))
  const credentials = await waitFor(session, 'a leader', async () => {
    // Only a leader replaces the token in its context, so each server's has to be tried.
    for (const server of coordinators) {
      const context = await readAdminContext(server)
      const found = context && { ...context, servers: addresses }
      if (found && (await tryCredentials(session, found)) === 'Accepted') return found
    }

    return undefined
  })

  // Also after a roll forward: the workstation's token may be of the history that was given up.
  const { name, path } = await saveCredentials(terminal, credentials, session.context)
  const { contexts } = (await readContextFile(terminal))!
  const { token } = contexts.find((one) => one.name === name)!
  if ((await tryCredentials(session, { ...credentials, token })) !== 'Refused') return

  await saveCredentials(terminal, credentials, name, /* replacesToken */ true)
  progress.note(`the context "${name}" in ${path} has a new admin token`)
}

async function readAdminContext(server: RestoreServer): Promise<Credentials | undefined> {
  const path = `${server.installed.dataDirectory}/config.yaml`
  const text = await runOn(server, `[ ! -e ${path} ] || cat ${path}`)
  return text === '' ? undefined : (await parseContexts(text, path)).contexts[0]
}

async function tryCredentials(
  { terminal: { signal } }: Session,
  credentials: Credentials,
): Promise<'Accepted' | 'Refused' | 'NoLeader'> {
  const client = createClient({ ...credentials, warnings: [] }, { timeoutMs: PROBE_MS, signal })
  try {
    const { status } = await client.call(ClusterServiceService.getClusterStatus, {})
    return status?.leader ? 'Accepted' : 'NoLeader'
  } catch (error) {
    signal.throwIfAborted()
    return isCode(error, 'UNAUTHENTICATED') ? 'Refused' : 'NoLeader'
  } finally {
    client.close()
  }
}
