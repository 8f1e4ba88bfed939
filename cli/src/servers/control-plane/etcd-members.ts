/** Reads and changes etcd's membership with etcdctl on the servers. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { systemRng } from '@keelson/shared/runtime'
import type { Session } from '../../verb/index.ts'
import {
  canConnect,
  inParallel,
  requireNoCrashLoop,
  runOn,
  type StepListener,
  serviceFailure,
  waitFor,
} from '../host/index.ts'
import type { ControlPlaneServer, InspectedServer } from './inspect.ts'
import { ETCD_DATA, ETCD_PEER_PORT, ETCD_PORT, ETCDCTL, etcdUrl } from './layout.ts'
import { discardEtcdData } from './services.ts'

/** An entry of etcd's member list. */
export interface EtcdMember {
  /** Hexadecimal. */
  readonly id: string
  /** Empty until it has started. */
  readonly name: string
  readonly address: string
  readonly isLearner: boolean
}

/** etcd, as seen by the members that have a quorum. */
export interface EtcdView {
  readonly members: readonly EtcdMember[]
  /** The voters that answered; at least one. */
  readonly healthy: readonly InspectedServer[]
}

const COMMAND = `${ETCDCTL} --dial-timeout 10s --command-timeout 15s`
/** Settings for the next start only; see keelson-etcd.service. */
const ONCE_FILE = '/run/keelson-etcd-once.env'

/** The member list. Raises UNKNOWN unless the server is a voter with a quorum. */
export async function listMembers(server: ControlPlaneServer): Promise<EtcdMember[]> {
  // etcd 3.4 lists members from its local state, which a linearizable read brings up to date.
  const text = await runOn(server, `${COMMAND} get health >/dev/null; ${COMMAND} member list`)
  return parseMembers(text)
}

/** Parses the output of `etcdctl member list`. */
export function parseMembers(text: string): EtcdMember[] {
  return text
    .trim()
    .split('\n')
    .map((line) => {
      const [id = '', , name = '', peerUrl = '', , isLearner] = line.split(', ')
      const address = new URL(peerUrl).hostname.replace(/^\[|\]$/g, '')
      return { id, name, address, isLearner: isLearner === 'true' }
    })
}

/** Undefined if no server has a quorum. Raises FAILED_PRECONDITION for separate clusters. */
export async function readEtcd(servers: readonly InspectedServer[]): Promise<EtcdView | undefined> {
  const running = servers.filter(({ state }) => state.hasEtcdData && state.isEtcdRunning)
  const answers = await inParallel(running, async (server) => {
    try {
      return [{ server, members: await listMembers(server) }]
    } catch (error) {
      if (isCode(error, 'UNKNOWN')) return []
      throw error
    }
  })

  const views = answers.flat()
  const healthy = views.map(({ server }) => server)
  for (const { members, server } of views) {
    const other = healthy.find(({ state }) => !memberAt(members, state.memberAddress))
    if (other) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `${server.name} and ${other.name} are in separate etcd clusters`,
      )
    }
  }

  return views[0] && { members: views[0].members, healthy }
}

/** The member with this IP address. */
export function memberAt(members: readonly EtcdMember[], address: string): EtcdMember | undefined {
  return members.find((member) => member.address === address)
}

/** The voters that did not answer. */
export function failedVoters({ healthy, members }: EtcdView): EtcdMember[] {
  return members.filter(
    ({ address, isLearner }) => !isLearner && !healthy.some((one) => one.address === address),
  )
}

/** Starts or restarts a member, with settings that apply to this start only. */
export async function startEtcd(
  server: ControlPlaneServer,
  once: readonly string[] = [],
): Promise<void> {
  await runOn(
    server,
    `systemctl enable -q keelson-etcd
    sync -f /etc/systemd
    trap 'rm -f ${ONCE_FILE}' EXIT
    echo '${once.join('\n')}' >${ONCE_FILE}
    systemctl reset-failed keelson-etcd 2>/dev/null || true
    systemctl restart keelson-etcd`,
  )
}

/** Waits until a member has a quorum, and returns the member list. */
export function untilEtcdServes(
  session: Session,
  server: ControlPlaneServer,
): Promise<EtcdMember[]> {
  return waitFor(session, `etcd on ${server.name}`, async () => {
    await requireNoCrashLoop(server, 'keelson-etcd')
    return listMembers(server)
  })
}

/** Restarts a member once all others have a quorum, and waits for it. */
export async function restartEtcd(
  session: Session,
  server: ControlPlaneServer,
  all: readonly ControlPlaneServer[],
): Promise<void> {
  await inParallel(all, (one) => untilEtcdServes(session, one))
  await startEtcd(server)
  await untilEtcdServes(session, server)
}

/** Creates an etcd cluster of one member. */
export async function bootstrapEtcd(session: Session, server: ControlPlaneServer): Promise<void> {
  await startEtcd(server, [
    'ETCD_INITIAL_CLUSTER_STATE=new',
    `ETCD_INITIAL_CLUSTER=${server.name}=${etcdUrl(server.address, ETCD_PEER_PORT)}`,
    `ETCD_INITIAL_CLUSTER_TOKEN=${systemRng.hex(16)}`,
  ])
  await untilEtcdServes(session, server)
}

/**
 * Adds a server that is not a member. It joins as a learner, which does not count toward the
 * quorum, and etcd allows the promotion only once it has caught up.
 */
export async function joinEtcd(
  session: Session,
  via: ControlPlaneServer,
  server: ControlPlaneServer,
  report: StepListener,
): Promise<void> {
  const { address, name } = server
  report(name, 'joining etcd as a learner')
  await discardEtcdData(server)

  // etcd refuses an addition for some seconds after the previous one.
  const members = await waitFor(session, `etcd to accept ${name}`, async () => {
    const before = await listMembers(via)
    if (memberAt(before, address)) return before

    await runOn(
      via,
      `${COMMAND} member add ${name} --learner --peer-urls '${etcdUrl(address, ETCD_PEER_PORT)}'`,
    )

    return listMembers(via)
  })

  const learner = memberAt(members, address)!
  const peers = members.map(
    (one) =>
      `${one === learner ? name : one.name || one.id}=${etcdUrl(one.address, ETCD_PEER_PORT)}`,
  )

  try {
    await startLearner(session, server, `ETCD_INITIAL_CLUSTER=${peers.join()}`)

    // Behind a firewall it could catch up over its own connections, but would be a useless voter.
    for (const port of [ETCD_PEER_PORT, ETCD_PORT]) {
      if (!(await canConnect(via, address, port))) {
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          `${via.name} cannot reach ${name} on port ${port}`,
        )
      }
    }

    await waitFor(session, `${name} to catch up with etcd`, async () => {
      await requireNoCrashLoop(server, 'keelson-etcd')
      return memberAt(await listMembers(via), address)?.name === name
    })
  } catch (error) {
    // If this fails too, the next run removes the learner.
    await runOn(via, `${COMMAND} member remove ${learner.id}`).catch(() => undefined)
    await discardEtcdData(server).catch(() => undefined)
    throw error
  }

  report(name, 'promoting the etcd learner')
  await waitFor(session, `etcd to promote ${name}`, async () => {
    if (memberAt(await listMembers(via), address)?.isLearner === false) return true

    // etcd also promotes a learner that has stopped since it caught up.
    await runOn(server, 'systemctl -q is-active keelson-etcd')
    return runOn(via, `${COMMAND} member promote ${learner.id}`)
  })
  await untilEtcdServes(session, server)
}

/** The first start fails if the member that it asks has not yet applied the addition. */
async function startLearner(
  session: Session,
  server: ControlPlaneServer,
  peers: string,
): Promise<void> {
  const script = `if [ -d ${ETCD_DATA}/member/wal ]; then echo joined
    elif ! systemctl -q is-active keelson-etcd; then echo failed; fi`

  for (let tries = 0; tries < 3; tries++) {
    await startEtcd(server, [peers])
    const outcome = await waitFor(
      session,
      `etcd on ${server.name}`,
      async () => (await runOn(server, script)).trim() || false,
    )
    if (outcome === 'joined') return
  }

  throw await serviceFailure(server, 'keelson-etcd')
}

/** Removes a member through another one, which first takes over etcd's leadership from it. */
export async function removeMember(
  session: Session,
  via: ControlPlaneServer,
  member: EtcdMember,
): Promise<void> {
  await waitFor(session, `etcd to remove ${member.name || member.address}`, async () => {
    const members = await listMembers(via)
    if (!members.some(({ id }) => id === member.id)) return true

    const status = await runOn(via, `${COMMAND} endpoint status -w fields`)
    const leader = BigInt(/^"Leader" : (\d+)$/m.exec(status)?.[1] ?? 0)
    if (leader === BigInt(`0x${member.id}`)) {
      const endpoint = `ENDPOINTS='${etcdUrl(member.address)}'`
      await runOn(via, `${endpoint} ${COMMAND} move-leader ${memberAt(members, via.address)?.id}`)
    }

    return runOn(via, `${COMMAND} member remove ${member.id}`)
  })
}
