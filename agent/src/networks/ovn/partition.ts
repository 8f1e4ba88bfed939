/**
 * Decides when a gateway node has lost the cluster. The coordinators then move its gateways, and
 * both nodes would answer for the same external addresses.
 */
import { connect } from 'node:net'
import { HOST_NAT, type RouterSpec } from '@keelson/shared/node-items'
import { type Clock, startReconcileLoop } from '@keelson/shared/runtime'
import { PEER_PORT } from '../../connection/peers/index.ts'
import type { Peer } from '../../ledger/index.ts'
import type { DriverContext } from '../../reconcile/index.ts'
import type { DesiredNetworking } from './desired-state.ts'

/** How the node finds and tests its peers. */
export interface PartitionDeps {
  readonly node: string
  readonly peers: () => readonly Peer[]
  /** Whether a server has this address. Default: `answersAt`. */
  readonly probe?: (address: string) => Promise<boolean>
}

/** Watches the connection to the cluster while the node is a gateway. */
export interface PartitionMonitor {
  /** The part of the desired networking that the node may serve now. */
  permitted(wanted: DesiredNetworking): Promise<DesiredNetworking>
  stop(): Promise<void>
}

const PERIOD_MS = 1_000
/** Long enough for one repeated SYN. */
const PROBE_MS = 1_500
const MAX_PROBED_PEERS = 32
/** After a partition, the agent gets this long to learn whether its gateways have moved. */
const RECONNECT_MS = 30_000

/** Wakes the driver whenever the answer of `permitted` changes. */
export function startPartitionMonitor(
  { node, peers, probe }: PartitionDeps,
  { clock, cluster, log, rng, wake }: Omit<DriverContext, 'exclusive' | 'signal'>,
): PartitionMonitor {
  const answers = probe ?? ((address) => answersAt(address, clock))
  let gateways: readonly string[] = []
  /** When no peer last answered. Undefined while the node serves its gateways. */
  let cutOffAt: number | undefined
  let checking: Promise<void> | undefined

  const isConnected = (): boolean =>
    !cluster || cluster.isCoordinatorConnected() || !!cluster.isOnHold?.()

  async function reachesPeer(): Promise<boolean> {
    // A single silent peer has more likely failed, and then nothing can replace this gateway.
    const known = peers().slice(0, MAX_PROBED_PEERS)
    if (known.length < 2) return true

    // DRBD's quorum proves a peer even if a firewall drops the probes.
    const volumes = [...(cluster?.standings().values() ?? [])]
    if (volumes.some((one) => one.needsQuorum && one.peerVerdict === 'Given')) return true

    const anyAnswers = (): Promise<boolean> =>
      Promise.any(
        known.map(async ({ address }) => (await answers(address)) || Promise.reject()),
      ).catch(() => false)

    // A stalled agent sees its first probes time out.
    return (await anyAnswers()) || anyAnswers()
  }

  async function check(): Promise<void> {
    const wasCutOff = cutOffAt !== undefined
    const isAlone = gateways.length > 0 && !isConnected() && !(await reachesPeer())

    if (isConnected()) cutOffAt = undefined
    else if (isAlone) cutOffAt = clock.now()
    else if (clock.now() - (cutOffAt ?? 0) >= RECONNECT_MS) cutOffAt = undefined

    if (wasCutOff === (cutOffAt !== undefined)) return

    if (wasCutOff) {
      log.info({ routers: gateways }, 'this node has found the cluster again')
    } else {
      log.warn(
        { routers: gateways },
        'no coordinator and no peer answers: this gateway gives up its external addresses',
      )
    }

    wake()
  }

  function checkOnce(): Promise<void> {
    checking ??= check().finally(() => {
      checking = undefined
    })

    return checking
  }

  const loop = startReconcileLoop({
    name: 'partition',
    clock,
    rng,
    periodMs: PERIOD_MS,
    pass: checkOnce,
  })

  return {
    async permitted(wanted) {
      const wasGateway = gateways.length > 0
      gateways = wanted.routers.flatMap(({ spec }) => (isContested(spec, node) ? spec.name : []))

      // An agent that starts in a partition must not take the addresses back, even briefly.
      if (!wasGateway) {
        await checking
        await checkOnce()
      }

      if (cutOffAt === undefined) return wanted

      const routers = wanted.routers.map((router) => {
        const { exit: _, ...spec } = router.spec
        return isContested(router.spec, node) ? { ...router, spec } : router
      })

      return { ...wanted, routers }
    },
    stop: () => loop.stop(),
  }
}

/** Whether the node has the router's gateway, on a link that it shares with other nodes. */
function isContested({ exit }: RouterSpec, node: string): boolean {
  return exit?.node === node && !exit.nextHops.some((hop) => HOST_NAT.address.startsWith(`${hop}/`))
}

/** A refused connection is an answer too, so the peer needs no running agent. */
function answersAt(host: string, clock: Clock): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const timer = clock.after(PROBE_MS, () => resolve(false))
  const socket = connect({ host, port: PEER_PORT }, () => resolve(true))
  socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED'))

  return promise.finally(() => {
    timer.cancel()
    socket.destroy()
  })
}
