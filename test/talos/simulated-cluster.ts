/** Simulated Talos nodes with real agents, in this process. */
import { join } from 'node:path'
import { createSimulatedNode, type SimulatedNode } from '@keelson/agent/sim'
import { createLogger } from '@keelson/shared/logging'
import { createKeyedQueue, systemClock, systemRng } from '@keelson/shared/runtime'
import { createFakeReplicationNetwork } from '../../agent/src/storage/drbd/index.ts'

/** Where the nodes keep their state, and how they join. */
export interface SimulatedClusterOptions {
  readonly directory: string
  readonly server: string
  readonly token: string
  /** Of DRBD. */
  readonly moduleVersion: string
}

/** Starts n1 to n3, at 192.0.2.1 to 192.0.2.3. The stack stops them. */
export async function startSimulatedNodes(
  stack: AsyncDisposableStack,
  { directory, moduleVersion, server, token }: SimulatedClusterOptions,
): Promise<SimulatedNode[]> {
  const runtime = { clock: systemClock, rng: systemRng }
  const replication = createFakeReplicationNetwork({ ...runtime, moduleVersion })
  const nodes = [1, 2, 3].map((number) =>
    createSimulatedNode({
      ...runtime,
      name: `n${number}`,
      rack: `r${number}`,
      address: `192.0.2.${number}`,
      directory: join(directory, `n${number}`),
      servers: [server],
      joinToken: async () => token,
      poolBytes: 2 ** 36,
      ephemeral: false,
      writtenPercent: 0,
      log: createLogger({ process: 'agent', level: 'error' }),
      replication,
      doors: createKeyedQueue(1),
    }),
  )

  for (const node of nodes) await stack.adopt(node, node.stop).start()
  return nodes
}
