/**
 * Connects to a VM's console or VNC socket, guarding against symlinks because QEMU can write to its
 * directory.
 */
import { closeSync, constants, fstatSync, lstatSync, openSync, readlinkSync } from 'node:fs'
import { createConnection, Socket } from 'node:net'

/** Linux's flag, which Node does not export. */
const O_PATH = 0o10000000

/**
 * Connects to a Unix socket of QEMU. `path` may be a symlink, but its target must be the socket
 * itself: a compromised QEMU could replace its socket with a symlink to any other socket on the
 * node. Never throws; a failure is emitted as "error" on the returned socket.
 */
export function connectToQemu(path: string): Socket {
  try {
    const target = lstatSync(path).isSymbolicLink() ? readlinkSync(path) : path

    // Connect through a descriptor, so that the file cannot be swapped after it was checked.
    const descriptor = openSync(target, O_PATH | constants.O_NOFOLLOW)
    const socket = fstatSync(descriptor).isSocket()
      ? createConnection({ path: `/proc/self/fd/${descriptor}` })
      : new Socket().destroy(new Error(`${target} is not a socket`))

    return socket.once('close', () => closeSync(descriptor))
  } catch (cause) {
    return new Socket().destroy(new Error(`cannot open ${path}`, { cause }))
  }
}
