/**
 * Keelson for two test nodes: the real coordinator, the layer and CSI sidecars with their shipped
 * rights, and simulated agents. Its state is in the first node's directory.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { createChannel } from '@keelson/shared/grpc'
import { createLogger } from '@keelson/shared/logging'
import { systemClock as clock, createKeyedQueue, systemRng as rng } from '@keelson/shared/runtime'
import { simulatedDrivers } from '../../../../agent/src/drivers/index.ts'
import type { CreateDriver } from '../../../../agent/src/reconcile/index.ts'
import { createSimulatedNode, type SimulatedNode } from '../../../../agent/src/sim/index.ts'
import { createFakeReplicationNetwork } from '../../../../agent/src/storage/drbd/index.ts'
import { KUBEVIRT_WATCHDOG_CAPABILITY } from '../../../../agent/src/vms/index.ts'
import { type Cluster, openCluster } from '../../../../kubernetes/src/cluster/index.ts'
import { askerOf } from '../../../machines/life.ts'
import { createCluster } from '../../../programs/cluster.ts'
import type { Ran } from '../../../programs/execute.ts'
import { access, until } from '../../../programs/index.ts'
import { startPod } from '../../driver.ts'
import type { TestNode, WorkerNode } from '../../node/index.ts'
import { applyShippedRbac } from '../../shipped-rbac.ts'
import { serveSharedDisks, startNodePlugin } from './shared-disks.ts'

/** A third agent outside Kubernetes, which gets no workloads. */
const WITNESS = 'witness'

/** Simulated agents have no watchdog, so the suite runs the real one for them. */
const announceWatchdog: CreateDriver = () => ({
  mode: 'Batch',
  name: 'watchdog',
  kinds: [],
  capabilities: () => [KUBEVIRT_WATCHDOG_CAPABILITY],
  accept: () => undefined,
  report: () => undefined,
})

/** The running programs. */
export interface Keelson extends AsyncDisposable {
  /** Watches of the coordinator's records. */
  readonly cluster: Cluster
  readonly agents: ReadonlyMap<string, SimulatedNode>
  /** Runs the CLI as the administrator. */
  cli(...args: string[]): Promise<Ran>
}

/** Starts everything, with a pool on each node. */
export async function startKeelson(
  first: TestNode,
  nodes: ReadonlyMap<string, WorkerNode>,
): Promise<Keelson> {
  await using starting = new AsyncDisposableStack()
  const directory = join(first.root, 'var/lib/keelson')
  const config = join(directory, 'config.yaml')

  // A kept node's agents know the earlier address.
  const coordinators = existsSync(config) ? [(await access(config)).server] : 1
  const processes = starting.use(await createCluster({ directory, coordinators }))
  processes.startCoordinator()

  const { authority: authorityPem, server, token } = await access(config)
  const cli = processes.keelson
  const ask = askerOf(cli)

  const channel = createChannel({ servers: [server], authorityPem, token })
  starting.defer(() => channel.close())

  const { signal } = starting.adopt(new AbortController(), (watches) => watches.abort())
  const cluster = openCluster({ channel, clock, signal, onInterruption: () => undefined })
  await cluster.nodes.listed

  const replication = createFakeReplicationNetwork({ clock, rng, syncBytesPerSecond: 2 ** 30 })
  const agents = new Map<string, SimulatedNode>()
  for (const [index, name] of [...nodes.keys(), WITNESS].entries()) {
    const agent = createSimulatedNode({
      name,
      rack: `rack-${index}`,
      directory: join(directory, name),
      address: `198.18.0.${index + 1}`,
      servers: [server],
      joinToken: async () => (await ask('cluster join-token create')).token,
      doors: createKeyedQueue(1),
      poolBytes: 2 ** 40,
      ephemeral: false,
      writtenPercent: 0,
      clock,
      rng,
      replication,
      itemDrivers: [...simulatedDrivers({ node: name, links: [] }), announceWatchdog],
      log: createLogger({ process: 'agent', level: 'silent' }),
    })

    agents.set(name, agent)
    starting.defer(agent.stop)
    await agent.start()
    await until(`${name} to join`, () => cluster.nodes.all().get(name)?.status?.capabilities[0])

    const node = nodes.get(name)
    if (!node) continue

    await ask(`pool create main --node ${name} --kind FILE_THIN --path /pool`)
    for (const container of await startNodePlugin(node)) starting.defer(container.stop)
  }

  await ask(`node update ${WITNESS} --role witness`)
  serveSharedDisks(cluster, nodes)

  await applyShippedRbac(first)

  const pod = await startPod(first, { directory, keelson: cli }, [
    'keelson',
    'provisioner',
    'attacher',
  ])

  for (const container of pod.values()) starting.defer(container.stop)
  const resources = starting.move()
  return { agents, cli, cluster, [Symbol.asyncDispose]: () => resources.disposeAsync() }
}
