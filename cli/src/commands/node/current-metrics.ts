/** Fetches the current metrics of many nodes. */
import { type HardwareReadings, NodeServiceService } from '@keelson/shared/api'
import { ifFound } from '@keelson/shared/errors'
import type { Client } from '../../client/index.ts'

/** Number of nodes queried concurrently. */
const AT_ONCE = 16
/** Every response includes metrics, so the smallest inventory section is enough. */
const SECTIONS = ['numa']

/** Metrics by node, omitting offline and deleted nodes. */
export async function fetchCurrentMetrics(
  client: Client,
  nodes: readonly string[],
): Promise<ReadonlyMap<string, HardwareReadings>> {
  const found = new Map<string, HardwareReadings>()
  const left = [...nodes]

  const askOthers = async () => {
    for (let node = left.pop(); node !== undefined; node = left.pop()) {
      const request = { node, sections: SECTIONS }
      const answer = await ifFound(client.call(NodeServiceService.getNodeHardware, request))
      if (answer?.readings) found.set(node, answer.readings)
    }
  }

  await Promise.all(Array.from({ length: AT_ONCE }, askOthers))
  return found
}
