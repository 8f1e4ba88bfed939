/**
 * Creates the agent's directory in /run and makes it world-readable. Sockets below it are private;
 * QEMU needs the device links.
 */
import { chmod } from 'node:fs/promises'
import { dirname } from 'node:path'
import { ifExists, makePublicDirectory } from '../storage/pools/index.ts'

/**
 * Creates `root` with mode 0755, or repairs its mode. Must run before any private subdirectory is
 * created, which would pass its own mode to a missing parent.
 */
export async function prepareRuntimeDirectory(
  root: string,
  deviceDirectory: string,
): Promise<void> {
  await makePublicDirectory(root)
  await chmod(root, 0o755)

  // A device directory elsewhere belongs to the operator.
  if (dirname(deviceDirectory) === root) await ifExists(chmod(deviceDirectory, 0o755))
}
