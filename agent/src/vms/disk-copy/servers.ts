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
const OVERLAY = 'switch.qcow2'

/** `sysroot` is the root of the host's file system. */
export function createCopyServers(sysroot: string): CopyServers {
  const servers = new Map<string, RunningServer>()

  async function start(uid: string, { isNew, limitBytes, path }: CopyTarget): Promise<string> {
    await stop(uid)
    const directory = await findDomainDirectory(uid, sysroot)
    if (!directory) throw new KeelsonError('FAILED_PRECONDITION', "cannot find the VM's process")

    const server: RunningServer = {
      state: { overlayPath: join(directory.forQemu, OVERLAY) },
      resources: new AsyncDisposableStack(),
    }

    servers.set(uid, server)

    const device = server.resources.use(await openBlockDevice(path, 'write'))
    const sizeBytes = await device.sizeBytes()

    // Treating a used target as blank would corrupt the copy. The marker file prevents that even
    // if the VM's record was lost.
    const isBlank = (await markAsUsed(directory, path)) && isNew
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
      if (directory) await rm(join(directory.forAgent, OVERLAY), { force: true })
    },
  }
}

/** Serves one connection only, so that QEMU cannot reconnect and continue after an error. */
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

  const listener = createServer({ pauseOnConnect: true }, (socket) => {
    listener.close()
    const served = serve(socket)
    server.resources.defer(() => {
      socket.destroy()
      return served
    })
  })

  server.resources.defer(() => void listener.close())

  const path = join(forAgent, SOCKET)
  await rm(path, { force: true })
  await once(listener.listen(path), 'listening')

  // QEMU owns the directory, so a link in it must not be followed.
  const { gid, uid } = await stat(forAgent)
  await lchown(path, uid, gid)
}

/** True only the first time that this QEMU process copies to the target. */
function markAsUsed({ forAgent }: DomainDirectory, targetPath: string): Promise<boolean> {
  return writeFile(join(forAgent, `${basename(targetPath)}.used`), '', { flag: 'wx' }).then(
    () => true,
    () => false,
  )
}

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

  const root = (await exists(join(sysroot, forQemu))) ? sysroot : join(processDirectory, 'root')
  return { forQemu, forAgent: join(root, forQemu) }
}
