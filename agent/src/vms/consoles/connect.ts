/**
 * Connects to a VM's console or VNC socket, guarding against symlinks because QEMU can write to its
 * directory.
 */
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lstatSync,
  openSync,
  readlinkSync,
} from 'node:fs'
import { Socket } from 'node:net'

/** Linux's flag, which Node does not export. */
const O_PATH = 0o10000000
const POLL_MS = 100

/**
 * Connects to a Unix socket of QEMU, and waits up to `waitMs` for `path` to appear. Never throws; a
 * failure is emitted as "error" on the returned socket.
 */
export function connectToQemu(path: string, waitMs = 0): Socket {
  const socket = new Socket()

  // Input is buffered until there is something to connect to.
  socket.cork()

  function attempt(remainingMs: number): void {
    if (socket.destroyed) return

    if (remainingMs > 0 && !existsSync(path)) {
      setTimeout(attempt, POLL_MS, remainingMs - POLL_MS)
      return
    }

    try {
      connectChecked(socket, path)
      socket.uncork()
    } catch (cause) {
      socket.destroy(new Error(`cannot open ${path}`, { cause }))
    }
  }

  attempt(waitMs)
  return socket
}

/**
 * `path` may be a symlink, but its target must be the socket itself: a compromised QEMU could
 * replace its socket with a symlink to any other socket on the node.
 */
function connectChecked(socket: Socket, path: string): void {
  const target = lstatSync(path).isSymbolicLink() ? readlinkSync(path) : path

  // Connect through a descriptor, so that the file cannot be swapped after it was checked.
  const descriptor = openSync(target, O_PATH | constants.O_NOFOLLOW)
  socket.once('close', () => closeSync(descriptor))
  if (!fstatSync(descriptor).isSocket()) throw new Error(`${target} is not a socket`)

  socket.connect({ path: `/proc/self/fd/${descriptor}` })
}
