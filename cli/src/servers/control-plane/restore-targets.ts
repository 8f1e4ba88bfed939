/** Finds out what the servers of a restore are, and which store their coordinators use. */
import { KeelsonError } from '@keelson/shared/errors'
import { canConnect, inParallel } from '../host/index.ts'
import type { SurveySection } from '../survey/index.ts'
import { readEtcd } from './etcd-members.ts'
import type { InspectedServer } from './inspect.ts'
import {
  API_PORT,
  COORDINATOR_DATA,
  ETCD_CONFIG,
  ETCD_PEER_PORT,
  RELEASE_DIRECTORY,
} from './layout.ts'

/** A server's coordinator, as its unit starts it. Texts are empty without a unit. */
export interface InstalledCoordinator {
  readonly program: string
  /** Whether that program can roll forward. */
  readonly readsArchives: boolean
  readonly dataDirectory: string
  /** OPTIONS in coordinator.env, which name the store of a coordinator that was set up by hand. */
  readonly options: string
}

/** A server that runs a coordinator or an etcd member, or is to. */
export interface RestoreServer extends InspectedServer {
  readonly installed: InstalledCoordinator
}

/** Where a restore writes. */
export interface RestoreTargets {
  /**
   * Quorum, NoQuorum: the etcd that the CLI has set up. Own: the embedded store or an etcd that was
   * set up by hand, which the restore does not repair.
   */
  readonly store: 'Quorum' | 'NoQuorum' | 'Own'
  readonly servers: readonly RestoreServer[]
  /** The coordinator that runs the restore. */
  readonly writer: RestoreServer
}

/** Finds the `InstalledCoordinator`. */
export const installedSection: SurveySection<{ readonly installed: InstalledCoordinator }> = {
  script: String.raw`
    start=$(systemctl show -P ExecStart keelson-coordinator)
    program=$(echo "$start" | sed -n 's/^{ path=\([^ ]*\) .*/\1/p')
    [ ! -e ${ETCD_CONFIG}/ca.key ] || program=${RELEASE_DIRECTORY}/keelson-coordinator
    say coordinator-program "$program"
    [ -z "$program" ] || ! "$program" --help | grep -q -e --archive-key || say reads-archives yes
    say data-directory "$(echo "$start" | sed -n 's/.* --data[ =]\([^ ]*\).*/\1/p')"
    say own-options "$(sed -n 's/^OPTIONS=//p' /etc/keelson/coordinator.env | tail -n 1)"`,

  parse: ({ has, one }) => ({
    installed: {
      program: one('coordinator-program'),
      readsArchives: has('reads-archives'),
      dataDirectory: one('data-directory') || COORDINATOR_DATA,
      options: one('own-options').replace(/^(["'])(.*)\1$/, '$2'),
    },
  }),
}

/** Whether the server has a coordinator that was set up by hand, and has been started. */
export function hasOwnCoordinator({ installed, state }: RestoreServer): boolean {
  const isInUse = state.clusterId !== '' || state.isCoordinatorRunning || installed.options !== ''
  return !state.isManaged && installed.program !== '' && isInUse
}

/**
 * `servers` has at least one coordinator. Raises FAILED_PRECONDITION if they are of different
 * kinds, or if a member that is not among them still runs.
 */
export async function findRestoreTargets(
  servers: readonly RestoreServer[],
): Promise<RestoreTargets> {
  const [own] = servers.filter(hasOwnCoordinator)
  if (own) return ownTargets(own, servers)

  const etcd = await readEtcd(servers)
  const coordinators = servers.filter(({ role }) => role === 'coordinator')
  const withQuorum = coordinators.find((one) => etcd?.healthy.includes(one))

  // An older etcd could not join a newer one.
  const [oldest] = coordinators.toSorted(
    (a, b) => a.state.etcdMinorVersion - b.state.etcdMinorVersion,
  )

  const writer = withQuorum ?? oldest!
  await requireAllMembers(writer, servers)
  return { store: withQuorum ? 'Quorum' : 'NoQuorum', servers, writer }
}

function ownTargets(writer: RestoreServer, servers: readonly RestoreServer[]): RestoreTargets {
  const other = servers.find((one) => !hasOwnCoordinator(one))
  if (other) {
    const problem = `the coordinator on ${writer.name} was set up by hand, but that on ${other.name} was not`
    throw new KeelsonError('FAILED_PRECONDITION', problem)
  }

  const old = servers.find(({ installed }) => !installed.readsArchives)
  if (!old) return { store: 'Own', servers, writer }
  throw new KeelsonError('FAILED_PRECONDITION', `the coordinator on ${old.name} is too old`, {
    details: ['install the package of this release there, and repeat the command'],
  })
}

/** A member that keeps running could lead, or form a second cluster. */
async function requireAllMembers(
  from: RestoreServer,
  servers: readonly RestoreServer[],
): Promise<void> {
  const voters = new Set(servers.flatMap(({ state }) => state.knownVoters))
  const others = [...voters].filter((voter) => !servers.some(({ address }) => address === voter))
  const isOpen = await inParallel(others, async (other) => {
    const probes = [ETCD_PEER_PORT, API_PORT].map((port) => canConnect(from, other, port))
    return (await Promise.all(probes)).includes(true)
  })

  const running = others.filter((_, index) => isOpen[index])
  if (running.length === 0) return

  const problem = `etcd or a coordinator still runs on ${running.join(', ')}`
  throw new KeelsonError('FAILED_PRECONDITION', problem, {
    details: ['add the SSH address of each member to the command'],
  })
}
