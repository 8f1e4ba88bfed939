/** Measures how long writes block during a consistent snapshot on two nodes. */
import { status } from '@grpc/grpc-js'
import { CreateSnapshotRequest, SnapshotServiceService, SnapshotStage } from '@keelson/shared/api'
import { type PlainClient, until } from '../../programs/index.ts'
import type { Lab, LabHost } from '../index.ts'
import { minorOf, promoteByHand, snapshotByHand } from './by-hand.ts'
import { attachVolume } from './volumes.ts'

const WAIT_MS = 120_000

/**
 * Takes snapshots one by one while `host` writes to the volume; the pause of each in ms, undefined
 * for one that was given up because some host was too slow.
 */
export async function measurePauses(
  client: PlainClient,
  host: LabHost,
  volume: string,
  count: number,
): Promise<(number | undefined)[]> {
  const device = `/run/keelson/volumes/${volume}`
  await attachVolume(client, volume, host.name)
  await host.waitFor(`drbdadm role ${volume} | grep -q ^Primary`, WAIT_MS)
  return whileWriting(host, device, count, (number) =>
    takeSnapshot(client, volume, `${volume}-${number}`),
  )
}

/** The same for a volume made by hand, with the bare commands: hold back, take on both, let go. */
export async function measurePausesByHand(
  lab: Lab,
  host: LabHost,
  number: number,
  count: number,
): Promise<number[]> {
  const minor = minorOf(number)
  await promoteByHand(host, number)
  return whileWriting(host, `/dev/drbd${minor}`, count, async (snapshot) => {
    const began = await host.ok(`date +%s%3N; drbdsetup suspend-io ${minor}`)
    await Promise.all(lab.hosts.map((each) => each.ok(snapshotByHand(number, snapshot))))
    const ended = await host.ok(`drbdsetup resume-io ${minor}; date +%s%3N`)
    return Number(ended) - Number(began)
  })
}

/** Does something a number of times while a device is being written. */
async function whileWriting<T>(
  host: LabHost,
  device: string,
  count: number,
  act: (number: number) => Promise<T>,
): Promise<T[]> {
  await host.ok(`
    touch /run/writing
    while [ -e /run/writing ]; do
      dd if=/dev/urandom of=${device} bs=64k count=64 oflag=direct conv=notrunc status=none
    done </dev/null >/dev/null 2>&1 &`)

  const results: T[] = []
  for (let number = 1; number <= count; number++) results.push(await act(number))
  await host.ok('rm /run/writing')
  return results
}

async function takeSnapshot(
  client: PlainClient,
  volume: string,
  name: string,
): Promise<number | undefined> {
  const request = CreateSnapshotRequest.fromPartial({ name, volume })
  await client.call(SnapshotServiceService.createSnapshot, request)

  const look = async () => {
    const answer = client.call(SnapshotServiceService.getSnapshot, { name })
    const { snapshot } = await answer.catch((error) => {
      if (error.code === status.NOT_FOUND) return { snapshot: undefined }
      throw error
    })
    if (snapshot === undefined) return []

    const { stage, heldMs = {} } = snapshot?.status?.moment ?? {}
    return stage === SnapshotStage.SNAPSHOT_STAGE_TAKEN ? Object.values(heldMs) : undefined
  }

  const held = await until(`snapshot ${name}`, look, WAIT_MS)
  return held.length === 0 ? undefined : Math.max(...held.map(Number))
}
