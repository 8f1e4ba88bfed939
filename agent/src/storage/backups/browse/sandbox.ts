/**
 * Starts guestfish where a guest that takes over its VM, and then QEMU, finds nothing: as an unused
 * user, without a network, other processes or keys, and with only its own backup's disks.
 */
import { mkdir, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type Companion, createLocalRunner } from '@keelson/shared/exec'
import { createSerialQueue } from '@keelson/shared/runtime'
import { runTestGuest } from '../../../processes/index.ts'
import { SANDBOX_ID } from '../../images/index.ts'

/** Where the sandbox has the socket with the disks. */
export const SOCKET_IN_SANDBOX = '/tmp/disks'

const SUPERMIN_INPUT = '/usr/lib/x86_64-linux-gnu/guestfs/supermin.d'
const BUILD_TIMEOUT_MS = 600_000
const MEMORY_MIB = 768

/**
 * No memory is reserved for the VM, so the kernel must kill it before any guest. The overlays that
 * take the replay of journals are in memory, and vanish with the process.
 */
const SCRIPT = `
  echo 1000 >/proc/self/oom_score_adj
  mount -t tmpfs -o size=512m,mode=1777 tmpfs /mnt
  mkdir /mnt/appliance && touch /mnt/disks
  mount --bind -o ro "$1" /mnt/appliance
  mount --bind "$2" /mnt/disks
  mount --rbind /mnt /tmp
  shift 2
  exec "$@"`

const inTurn = createSerialQueue()

/** What the VM boots, and how. */
export interface Appliance {
  readonly path: string
  readonly hasKvm: boolean
}

/**
 * Builds libguestfs' appliance from the node's packages, unless it is up to date. Root does that,
 * so that no session can change what the next one boots.
 */
export function buildAppliance(directory: string, signal: AbortSignal): Promise<Appliance> {
  return inTurn(async () => {
    const path = join(directory, 'appliance')
    await mkdir(directory, { recursive: true })
    await createLocalRunner().run({
      file: 'supermin',
      args: ['--build', '--if-newer', '--copy-kernel', '-f', 'ext2', SUPERMIN_INPUT, '-o', path],
      timeoutMs: BUILD_TIMEOUT_MS,
      signal,
    })

    // libguestfs then takes the directory as it is.
    await writeFile(join(path, 'README.fixed'), '')
    await createLocalRunner().run({ file: 'chmod', args: ['-R', 'a+rX', path], timeoutMs: 60_000 })

    // libguestfs takes any /dev/kvm, and waits forever on one that cannot run guests.
    const hasKvm = await runTestGuest('kvm', directory, createLocalRunner(), signal).then(
      () => true,
      () => false,
    )

    return { path, hasKvm }
  })
}

/** The command for a guestfish that reads its commands from standard input. */
export async function guestfishCommand(
  { hasKvm, path }: Appliance,
  socket: string,
): Promise<Companion> {
  const kvm = await stat('/dev/kvm').catch(() => undefined)
  const groups = kvm?.gid ? `--groups=${kvm.gid}` : '--clear-groups'

  const namespaces = ['--net', '--ipc', '--pid', '--mount-proc', '--fork', '--kill-child']
  const mounts = ['sh', '-ec', SCRIPT, 'sh', path, socket]
  const user = [`--reuid=${SANDBOX_ID}`, `--regid=${SANDBOX_ID}`, groups, '--pdeathsig=KILL']
  const privileges = ['--no-new-privs', '--inh-caps=-all', '--bounding-set=-all']
  const program = ['prlimit', '--core=0', 'guestfish']

  return {
    file: 'unshare',
    args: [...namespaces, ...mounts, 'setpriv', ...user, ...privileges, ...program],
    env: {
      HOME: '/tmp',
      TMPDIR: '/tmp',
      LIBGUESTFS_BACKEND: 'direct',
      LIBGUESTFS_BACKEND_SETTINGS: hasKvm ? '' : 'force_tcg',
      LIBGUESTFS_PATH: '/tmp/appliance',
      LIBGUESTFS_MEMSIZE: String(MEMORY_MIB),
    },
  }
}
