/** Time from a power cut of the node that writes until another node has written to the volume. */
import { setTimeout as delay } from 'node:timers/promises'
import { status } from '@grpc/grpc-js'
import { ConfirmNodeOffRequest, NodeServiceService } from '@keelson/shared/api'
import { timed } from '../../bench/measure.ts'
import { type PlainClient, until } from '../../programs/index.ts'
import type { LabCluster } from '../cluster.ts'
import { isRedundant } from '../scenarios/replicas.ts'
import { attachVolume, createVolumes } from './volumes.ts'

const VOLUME = 'failover'
const WRITE = `dd if=/dev/urandom of=/run/keelson/volumes/${VOLUME} bs=4k count=1 oflag=direct conv=nocreat,fsync`

/**
 * Returns the milliseconds of each round. A client retries the attach until it is accepted. Without
 * quorum, it first confirms that the node is off, as soon as the coordinator reports it offline.
 */
export async function measureFailovers(
  cluster: LabCluster,
  client: PlainClient,
  hasQuorum: boolean,
  rounds: number,
): Promise<number[]> {
  const { hosts } = cluster.lab
  await createVolumes(client, [VOLUME], hosts.length)
  await attachVolume(client, VOLUME, hosts[0]!.name)
  const durations: number[] = []
  for (let round = 0; ; round++) {
    const [from, to] = [hosts[round % 2]!, hosts[(round + 1) % 2]!]
    await from.waitFor(WRITE)

    const durationMs = await timed(async () => {
      await from.powerCut()
      await cluster.untilNode(from.name, 'OFFLINE')

      const off = ConfirmNodeOffRequest.fromPartial({ name: from.name })
      if (!hasQuorum) {
        await untilAccepted('confirm-off', () =>
          client.call(NodeServiceService.confirmNodeOff, off),
        )
      }

      await untilAccepted('the attach', () => attachVolume(client, VOLUME, to.name))
      await to.waitFor(WRITE)
    })
    if (durations.push(durationMs) >= rounds) return durations

    await from.boot()
    await cluster.startAgent(from.name)
    await cluster.untilNode(from.name, 'ONLINE')
    await cluster.untilVolume(VOLUME, isRedundant)
  }
}

/** Repeats a request while the coordinator still has evidence that the old node is alive. */
async function untilAccepted(what: string, request: () => Promise<unknown>): Promise<void> {
  await until(what, () =>
    request().then(
      () => true,
      (error) => {
        if (error.code !== status.FAILED_PRECONDITION) throw error
        return delay(250, undefined)
      },
    ),
  )
}
