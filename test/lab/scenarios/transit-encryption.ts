/** Switches encryption in transit in a lab cluster. */
import { expect } from 'vitest'
import type { LabCluster } from '../cluster.ts'

/** Changes the setting, and waits until every node has switched. */
export async function setTransitEncryption(
  cluster: LabCluster,
  value: 'on' | 'off',
): Promise<void> {
  await cluster.ask('cluster', 'settings', 'set', `network.transit-encryption=${value}`)
  await expect
    .poll(async () => (await cluster.run('cluster', 'transit-encryption', 'show')).stdout, {
      interval: 500,
      timeout: 300_000,
    })
    .toMatch(value === 'on' ? /in transit: +Enabled$/m : /in transit: +Disabled$/m)
}
