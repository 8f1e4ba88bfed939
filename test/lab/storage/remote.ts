/**
 * Runs storage suites locally against the driver, tools and kernel of a lab node, because loading a
 * test runner under emulation takes minutes.
 */
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import type { StorageHarness } from '../../../agent/src/storage/pools/conformance/index.ts'
import type { CallOptions, StorageDriver } from '../../../agent/src/storage/pools/index.ts'
import { type LabHost, OUTSIDE } from '../index.ts'
import type { HARNESSES } from './serve.ts'
import { join } from './wire.ts'

const METHODS = [
  'preparePool',
  'removePool',
  'listPool',
  'ensureVolume',
  'removeVolume',
  'createSnapshot',
  'readSnapshot',
  'removeSnapshot',
  'reclaim',
] as const

/** Starts the process in a host that needs `modules`, and resolves to what it offers. */
export async function openHarnesses(
  host: LabHost,
  modules: readonly string[],
): Promise<typeof HARNESSES> {
  // Loop devices stand in for disks. Debian autoactivates the volume group of a disk when the disk
  // appears, but that of a loop device after every metadata write, unless it has this property.
  const likeDisks = 'KERNEL=="loop*", ENV{LVM_LOOP_PV_ACTIVATED}="1"\n'
  await host.write('/etc/udev/rules.d/68-loop-disks.rules', likeDisks)
  await host.ok('udevadm control --reload')

  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')

  const address = server.address()
  const port = typeof address === 'object' ? address?.port : undefined
  const agent = 'BACKUP_AGENT=/opt/keelson/keelson-agent'
  const command = `${agent} setsid node /opt/keelson/lib/serve-storage.js`
  const connected = once(server, 'connection')
  const output = '>/run/serve.log 2>&1 </dev/null'
  await host.ok(`modprobe -a loop ${modules.join(' ')}; ${command} ${OUTSIDE} ${port} ${output} &`)

  const [socket] = (await connected) as [Socket]
  server.close()

  const { backupNode, luks, lvm, zfs } = await join<typeof HARNESSES>(socket)
  return {
    backupNode,
    luks,
    lvm: async (...args) => nearHarness(await lvm(...args)),
    zfs: async (...args) => nearHarness(await zfs(...args)),
  }
}

/** A harness that answers at once where suites expect it to. */
function nearHarness<H extends StorageHarness>(harness: H): H {
  const near = { ...harness }
  for (const [name, method] of Object.entries(harness)) {
    if (name.startsWith('create')) {
      Object.assign(near, { [name]: (...args: unknown[]) => nearDriver(method(...args)) })
    }
  }

  return near
}

/** A driver that is being made there. Signals stay here: they are seen before a call begins. */
function nearDriver(driver: Promise<StorageDriver>): StorageDriver {
  const methods = METHODS.map((name) => [
    name,
    async (...args: readonly (string | CallOptions)[]) => {
      for (const arg of args) {
        if (typeof arg !== 'string') arg.signal?.throwIfAborted()
      }

      const method = (await driver)[name] as (...args: unknown[]) => Promise<unknown>
      return method(...args)
    },
  ])

  return Object.fromEntries(methods)
}
