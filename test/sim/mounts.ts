/**
 * Applications that use volumes without a VM. Each writes whenever its node lets it, even after a
 * detach or a reboot: only the node can stop it.
 */
import { type Device, findDevice } from './devices.ts'
import type { World } from './world.ts'

/** The applications of a world. */
export interface Mounts {
  /** Starts an application on the device with this name. */
  add(node: string, name: string): void
  /** Stops the applications of a device on all nodes. */
  remove(name: string): void
  /** The devices that were writable at the last round of writes. */
  devices(): readonly Device[]
  /** Has each application write once, unless its last write still hangs. */
  write(): void
}

interface Mount {
  readonly node: string
  readonly name: string
  isWriting: boolean
}

/** Starts without applications. */
export function createMounts(world: World): Mounts {
  let mounts: Mount[] = []
  let devices: Device[] = []

  async function writeOnce(mount: Mount, device: Device): Promise<void> {
    mount.isWriting = true

    // A failed write promises nothing.
    await world.journal.write(device).catch(() => undefined)
    mount.isWriting = false
  }

  return {
    add(node, name) {
      if (mounts.some((one) => one.node === node && one.name === name)) return

      mounts.push({ node, name, isWriting: false })
    },
    remove(name) {
      mounts = mounts.filter((one) => one.name !== name)
      devices = devices.filter((one) => one.name !== name)
    },
    devices: () => devices,
    write() {
      devices = []

      for (const mount of mounts) {
        const host = world.hosts.find(({ name }) => name === mount.node)
        const device = host && findDevice(host, mount.name)
        if (!device?.isWritable()) continue

        devices.push(device)
        if (!mount.isWriting) void writeOnce(mount, device)
      }
    },
  }
}
