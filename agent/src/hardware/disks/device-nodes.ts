/** Detects disk hotplug by watching device nodes appear and disappear. */
import { watch } from 'node:fs'

/** Disks by kernel name; volumes and partitions come and go with what Keelson does itself. */
const DISK_NODE = /^(sd[a-z]+|vd[a-z]+|nvme\d+n\d+)$/

/**
 * Calls back when a disk appears in the directory or leaves it, until the returned function is
 * called. Where the directory cannot be watched nothing is called: periodic reads find it later.
 */
export function watchDiskNodes(directory: string, onChange: () => void): () => void {
  try {
    const watcher = watch(directory, { persistent: false }, (event, name) => {
      if (event === 'rename' && name !== null && DISK_NODE.test(name)) onChange()
    })

    watcher.on('error', () => watcher.close())
    return () => watcher.close()
  } catch {
    return () => undefined
  }
}
