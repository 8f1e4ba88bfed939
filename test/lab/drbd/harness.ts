/** Two guests with real DRBD for the conformance suite of replication drivers. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type {
  ReplicationHarness,
  ReplicationNode,
} from '../../../agent/src/storage/drbd/conformance/index.ts'
import { createDrbdDriver } from '../../../agent/src/storage/drbd/index.ts'
import type { Lab, LabHost } from '../index.ts'
import { createRemoteRunner, remoteHost } from './remote.ts'
import { openShells } from './shells.ts'

/** The first two hosts of a lab, without any resource. */
export async function createLabHarness(
  lab: Lab,
  onWarning?: (message: string) => void,
): Promise<ReplicationHarness> {
  const [first, second] = await Promise.all(
    ['n1', 'n2'].map((name) => openReplicationHost(lab.host(name), onWarning)),
  )
  if (first === undefined || second === undefined) {
    throw new Error('the lab has less than two hosts')
  }

  return {
    hosts: [first, second],
    maxPolls: 400,
    pause: () => delay(200),
    now: Date.now,
    dropPackets: () => lab.cut('n1', 'n2'),
    async setNetwork(connected) {
      if (connected) lab.heal('n1', 'n2')
      else lab.cut('n1', 'n2')
    },
    async close() {
      lab.heal('n1', 'n2')
      await Promise.all([first.close(), second.close()])
    },
  }
}

/** A real driver for the kernel of one lab node. */
export async function openReplicationHost(
  guest: LabHost,
  onWarning?: (message: string) => void,
): Promise<ReplicationNode & { close(): Promise<void> }> {
  const shells = await openShells(guest)
  await shells.ok('modprobe loop')

  // DRBD calls the placeholder address of a refused peer, which must not leave the node.
  await shells.ok('ip route replace blackhole 203.0.113.0/24')

  const base = await mkdtemp(join(tmpdir(), `keelson-drbd-${guest.name}-`))
  const stateDirectory = join(base, 'drbd')
  const start = () =>
    createDrbdDriver({
      runner: createRemoteRunner(shells, stateDirectory),
      host: remoteHost(guest, shells),
      stateDirectory,
      deviceDirectory: join(base, 'volumes'),
      warn: onWarning ?? ((message) => process.stderr.write(`${guest.name}: ${message}\n`)),
    })

  let driver = await start()
  return {
    name: guest.name,
    address: guest.address,
    get driver() {
      return driver
    },
    createDisk: (sizeBytes) =>
      shells.ok(`f=$(mktemp /run/disk.XXXXXX); truncate -s ${sizeBytes} $f; losetup -f --show $f`),
    async growDisk(path, sizeBytes) {
      const file = `$(losetup -n -O BACK-FILE ${path})`
      await shells.ok(`truncate -s ${sizeBytes} ${file} && losetup -c ${path}`)
    },
    async restartAgent() {
      await driver.stop()
      driver = await start()
    },
    async write({ kernelDevice }, offsetBytes, text) {
      const place = `seek=${offsetBytes} oflag=seek_bytes conv=notrunc,fsync status=none`
      await shells.ok(`printf %s '${text}' | dd of=${kernelDevice} ${place}`)
    },
    async beginWrite({ kernelDevice }, offsetBytes, text) {
      // Direct I/O, so that nothing retries a failed write, and no read precedes it.
      const block =
        'bs=4096 iflag=fullblock oflag=direct,seek_bytes conv=sync,notrunc,fsync status=none'

      await shells.ok(`printf %s '${text}' | dd of=${kernelDevice} seek=${offsetBytes} ${block}`)
    },
    readDisk: (path, offsetBytes, lengthBytes) =>
      shells.ok(
        `dd if=${path} bs=4096 skip=${offsetBytes} count=1 iflag=direct,skip_bytes status=none |
           head -c ${lengthBytes}`,
      ),
    read({ kernelDevice }, offsetBytes, lengthBytes) {
      const place = `skip=${offsetBytes} count=${lengthBytes} iflag=skip_bytes,count_bytes`
      return shells.ok(`dd if=${kernelDevice} ${place} status=none`)
    },
    async hold({ kernelDevice }) {
      const pid = await shells.ok(`sleep 600 <${kernelDevice} >/dev/null 2>&1 3>&- & echo $!`)
      return async () => void (await shells.ok(`kill ${pid}; while kill -0 ${pid}; do :; done`))
    },
    async close() {
      await driver.stop()

      // Whatever a failed test left behind must not reach the next one. A host whose data the other
      // one needs goes second.
      await shells.sh('drbdsetup resource-options data --quorum=off; drbdsetup resume-io 1000')
      await shells.ok(
        'pkill -x sleep; until drbdsetup down data; do sleep 0.2; done; losetup -D; rm -f /run/disk.*',
      )
      shells.close()
      await rm(base, { recursive: true })
    },
  }
}
