/** Runs the NBD servers through which QEMU writes sparse copies, at most one per VM. */
import { once } from 'node:events'
import { lchown, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { createServer, type Socket } from 'node:net'
import { basename, join } from 'node:path'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { exists } from '@keelson/shared/exec'
import { createSparseWriter } from '../../storage/copy/index.ts'
import { openBlockDevice } from '../../storage/transfer/index.ts'
import type { CopyServerState, CopyServers, CopyTarget } from '../copy-servers.ts'
import { findQemuProcess } from '../process.ts'
import { type NbdExport, serveNbd } from './nbd.ts'

interface RunningServer {
  state: CopyServerState
  readonly resources: AsyncDisposableStack
}

/**
 * The directory that libvirt keeps for a running domain. AppArmor lets only this QEMU use it, and
 * libvirt deletes it when the VM stops.
 */
interface DomainDirectory {
  readonly forQemu: string
  /** Differs if libvirt runs in another mount namespace. */
  readonly forAgent: string
}

const SOCKET = 'copy.sock'
const SWITCH_OVERLAY = 'switch.qcow2'

/**
 * Manages the NBD servers through which QEMU writes the target volume of a live storage migration,
 * at most one per VM. `sysroot` is the root of the host's file system.
 *
 * Also locates and removes the temporary qcow2 overlay with which `prepareSparsePivot` moves QEMU
 * from the server to the target device. That file is in the same directory as the server's socket.
 */
export function createCopyServers(sysroot: string): CopyServers {
  const servers = new Map<string, RunningServer>()

  /**
   * Starts the VM's NBD server for the device at `path`, replacing any earlier server. Returns the
   * socket path for QEMU. `isNew` means that the VM's record shows no earlier attempt at this copy.
   */
  async function start(uid: string, { isNew, limitBytes, path }: CopyTarget): Promise<string> {
    await stop(uid)
    const directory = await findDomainDirectory(uid, sysroot)
    if (!directory) throw new KeelsonError('FAILED_PRECONDITION', "cannot find the VM's process")

    const server: RunningServer = {
      state: { overlayPath: join(directory.forQemu, SWITCH_OVERLAY) },
      resources: new AsyncDisposableStack(),
    }

    servers.set(uid, server)

    const device = server.resources.use(await openBlockDevice(path, 'write'))
    const sizeBytes = await device.sizeBytes()

    // On a blank target, the writer skips zeros without reading the device. If an earlier attempt
    // had written there, its data would remain and corrupt the copy. A marker file detects such an
    // attempt even if the VM's record was lost.
    const isFirstUse = await markAsUsed(directory, path)
    const isBlank = isFirstUse && isNew
    const writer = createSparseWriter(device, { isBlank, limitBytes, sizeBytes })

    await listen(server, directory, { ...writer, sizeBytes, flush: device.flush })
    return join(directory.forQemu, SOCKET)
  }

  async function stop(uid: string): Promise<void> {
    await servers.get(uid)?.resources.disposeAsync()
    servers.delete(uid)
  }

  return {
    start,
    stop,
    stateOf: (uid) => servers.get(uid)?.state,
    async stopAll() {
      await Promise.all([...servers.keys()].map(stop))
    },
    async removeOverlay(uid) {
      const directory = await findDomainDirectory(uid, sysroot)
      if (directory) await rm(join(directory.forAgent, SWITCH_OVERLAY), { force: true })
    },
  }
}

/**
 * Exports `disk` over NBD on a Unix socket in libvirt's directory for the domain, and stores the
 * outcome in `server.state`. Accepts only one connection, so that QEMU cannot reconnect and
 * continue after an error.
 */
async function listen(
  server: RunningServer,
  { forAgent }: DomainDirectory,
  disk: NbdExport,
): Promise<void> {
  async function serve(socket: Socket): Promise<void> {
    try {
      await serveNbd(socket, disk)
      await disk.flush()
      server.state = { ...server.state, isFinished: true }
    } catch (error) {
      server.state = { ...server.state, error: errorChain(error) }
    }
  }

  const listener = createServer((socket) => {
    listener.close()
    const served = serve(socket)

    // Stopping the server closes the connection, and waits for the writes in progress.
    server.resources.defer(() => {
      socket.destroy()
      return served
    })
  })

  server.resources.defer(() => void listener.close())

  const path = join(forAgent, SOCKET)
  await rm(path, { force: true })
  await once(listener.listen(path), 'listening')

  // Give the socket to QEMU's user, who owns the directory. QEMU could have replaced the socket
  // with a symlink, which lchown does not follow.
  const { gid: qemuGroup, uid: qemuUser } = await stat(forAgent)
  await lchown(path, qemuUser, qemuGroup)
}

/**
 * Creates a marker file which records that this QEMU process has copied to the target volume.
 * Returns false if the marker already exists or cannot be created.
 */
function markAsUsed({ forAgent }: DomainDirectory, targetPath: string): Promise<boolean> {
  return writeFile(join(forAgent, `${basename(targetPath)}.used`), '', { flag: 'wx' }).then(
    () => true,
    () => false,
  )
}

/**
 * Finds libvirt's private directory for a running domain in QEMU's command line, and returns its
 * path both as QEMU and as the agent sees it. Returns undefined if there is none.
 */
async function findDomainDirectory(
  uid: string,
  sysroot: string,
): Promise<DomainDirectory | undefined> {
  const pid = await findQemuProcess(uid, sysroot)
  if (pid === undefined) return undefined

  const processDirectory = join(sysroot, 'proc', String(pid))
  const commandLine = await readFile(join(processDirectory, 'cmdline'), 'utf8')
  const pattern = new RegExp(`/var/lib/libvirt/qemu/domain-\\d+-${uid.slice(0, 8)}[\\w-]*`)
  const forQemu = pattern.exec(commandLine)?.[0]
  if (forQemu === undefined) return undefined

  // If libvirt is in another mount namespace, the agent reaches it through /proc/PID/root.
  const root = (await exists(join(sysroot, forQemu))) ? sysroot : join(processDirectory, 'root')
  return { forQemu, forAgent: join(root, forQemu) }
}
