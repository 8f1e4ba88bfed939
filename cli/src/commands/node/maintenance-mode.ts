/** Detects whether the coordinator supports maintenance mode. */
import { NodeServiceService } from '@keelson/shared/api'
import type { Client } from '../../client/index.ts'

/** An older coordinator ignores `keepReplicas`, and would move all replicas away. */
export async function supportsMaintenance(client: Client, name: string): Promise<boolean> {
  const request = { name, concurrency: 0, dryRun: true, keepReplicas: true }
  return (await client.call(NodeServiceService.drainNode, request)).maintenanceUntil !== undefined
}
