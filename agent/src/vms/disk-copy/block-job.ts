/** The libvirt block jobs of a storage migration. */
import { escapeXml, type Libvirt, type ObservedVmDisk } from '../libvirt/index.ts'

/** The jobs of one disk. */
export interface BlockJobs {
  mirrorToDevice(path: string, bytesPerSecond: number): Promise<void>
  mirrorToSocket(path: string, bytesPerSecond: number): Promise<void>
  /** Copies only the overlay, to a device that must equal the disk below it. */
  mirrorOverlay(path: string): Promise<void>
  /** Puts an empty qcow2 file on top of the disk. `disks` are all disks of the VM. */
  addOverlay(path: string, disks: readonly ObservedVmDisk[]): Promise<void>
  /** Merges the overlay into the disk below it, and returns the VM to that disk. */
  commitOverlay(): Promise<void>
  /** Undefined if there is no job. */
  progress(): Promise<{ readonly done: number; readonly total: number } | undefined>
  unthrottle(): Promise<void>
  pivot(): Promise<void>
  /** Ends the job without a pivot. A mirror that is ready copies the remaining changes first. */
  end(): Promise<void>
}

const REUSE = ['--reuse-external', '--transient-job']
const RAW_DEVICE = ['--blockdev', '--format=raw', ...REUSE]

/**
 * Returns the virsh block job operations (mirror, overlay, pivot, abort) for one disk of a VM.
 * `disk` is the disk's target name in libvirt, such as "vda".
 */
export function blockJobsOf(
  libvirt: Libvirt,
  uid: string,
  disk: string,
  signal: AbortSignal,
): BlockJobs {
  function run(command: string, ...args: readonly string[]): Promise<void> {
    return libvirt.call(signal, command, uid, disk, ...args)
  }

  return {
    mirrorToDevice: (path, bytesPerSecond) =>
      run('blockcopy', path, ...RAW_DEVICE, ...bandwidth(bytesPerSecond)),

    mirrorToSocket(path, bytesPerSecond) {
      const host = `<host transport='unix' socket='${escapeXml(path)}'/>`
      const xml = `<disk type='network'><driver type='raw'/><source protocol='nbd'>${host}</source></disk>`
      const options = [...REUSE, ...bandwidth(bytesPerSecond)]
      return libvirt.callWithXml(signal, xml, ['blockcopy', uid, disk, '--xml'], options)
    },

    mirrorOverlay: (path) => run('blockcopy', path, ...RAW_DEVICE, '--shallow'),

    addOverlay(path, disks) {
      const specs = disks.flatMap(({ target }) => [
        '--diskspec',
        target === disk ? `${target},snapshot=external,file=${path}` : `${target},snapshot=no`,
      ])

      const options = ['--disk-only', '--no-metadata', '--atomic', ...specs]
      return libvirt.call(signal, 'snapshot-create-as', uid, ...options)
    },

    commitOverlay: () => run('blockcommit', '--active', '--pivot'),

    async progress() {
      const text = await libvirt.query(signal, ['blockjob', uid, disk, '--raw'])
      const match = /cur=(\d+)\s+end=(\d+)/.exec(text)
      return match ? { done: Number(match[1]), total: Number(match[2]) } : undefined
    },

    unthrottle: () => run('blockjob', '--bandwidth=0'),
    pivot: () => run('blockjob', '--pivot'),
    end: () => run('blockjob', '--abort'),
  }
}

function bandwidth(bytesPerSecond: number): readonly string[] {
  return [`--bandwidth=${bytesPerSecond}`, '--bytes']
}
