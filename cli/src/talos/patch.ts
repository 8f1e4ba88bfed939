/** What a Talos host needs for an agent, as a patch of its configuration. */
import type { StoragePoolKind } from '@keelson/shared/model'

/** What a host is for. */
export interface TalosRole {
  /** Kinds of the pools it will have. */
  readonly kinds: readonly StoragePoolKind[]
  /** Its volumes have copies on other hosts. */
  readonly replicated: boolean
  /** It runs a coordinator. */
  readonly coordinator: boolean
}

interface Module {
  readonly name: string
  readonly parameters?: readonly string[]
}

/** A patch, and what no patch can bring. */
export interface TalosPatch {
  readonly machine: Readonly<Record<string, unknown>>
  /** System extensions that the host's image has to have. */
  readonly extensions: readonly string[]
}

/** Other hosts' volumes are no business of the host's own LVM. */
const LVM_CONFIGURATION = `backup {
	backup = 0
	archive = 0
}
devices {
	global_filter = [ "r|^/dev/drbd.*|", "r|^/dev/dm-.*|", "r|^/dev/zd.*|", "r|^/dev/loop.*|" ]
}
`

/** Makes the patch. Pure. */
export function talosPatch({ kinds, replicated, coordinator }: TalosRole): TalosPatch {
  const has = (...some: readonly StoragePoolKind[]) => some.some((kind) => kinds.includes(kind))
  const isZfs = has('ZFS', 'ZFS_THIN')
  const modules: Module[] = []
  // The module would call a program of the host that Talos does not have.
  if (replicated) modules.push({ name: 'drbd', parameters: ['usermode_helper=disabled'] })
  if (replicated) modules.push({ name: 'drbd_transport_tcp' })
  if (has('LVM_THIN')) modules.push({ name: 'dm_thin_pool' })
  if (isZfs) modules.push({ name: 'zfs' })
  const directories = ['/var/lib/keelson-agent']
  if (coordinator) directories.push('/var/lib/keelson-coordinator')
  return {
    extensions: [...(replicated ? ['siderolabs/drbd'] : []), ...(isZfs ? ['siderolabs/zfs'] : [])],
    machine: {
      ...(modules.length > 0 && { kernel: { modules } }),
      kubelet: {
        extraMounts: directories.map((path) => ({
          destination: path,
          type: 'bind',
          source: path,
          options: ['bind', 'rshared', 'rw'],
        })),
      },
      ...(has('LVM', 'LVM_THIN') && {
        files: [
          {
            path: '/etc/lvm/lvm.conf',
            op: 'overwrite',
            permissions: 0o644,
            content: LVM_CONFIGURATION,
          },
        ],
      }),
    },
  }
}
