/** Builds the Talos machine configuration patch that the agent needs. */
import type { StoragePoolKind } from '@keelson/shared/model'

/** A node's role. */
export interface TalosRole {
  /** Kinds of the pools it will have. */
  readonly kinds: readonly StoragePoolKind[]
  /** The node's volumes have replicas on other nodes. */
  readonly replicated: boolean
  /** It runs a coordinator. */
  readonly coordinator: boolean
  /** Names of the bundle components that the cluster may run. */
  readonly components?: readonly string[]
}

interface Module {
  readonly name: string
  readonly parameters?: readonly string[]
}

/** A patch, and what no patch can bring. */
export interface TalosPatch {
  readonly machine: Readonly<Record<string, unknown>>
  readonly cluster?: Readonly<Record<string, unknown>>
  /** System extensions that the node's image must include. */
  readonly extensions: readonly string[]
}

/** The host's LVM must not scan volumes, whose content belongs to other systems. */
const LVM_CONFIGURATION = `backup {
	backup = 0
	archive = 0
}
devices {
	global_filter = [ "r|^/dev/drbd.*|", "r|^/dev/dm-.*|", "r|^/dev/zd.*|", "r|^/dev/loop.*|" ]
}
`

const LVM_FILE = {
  path: '/etc/lvm/lvm.conf',
  op: 'overwrite',
  permissions: 0o644,
  content: LVM_CONFIGURATION,
}

/** CDI's importer is not root, so it can write a block device only if it owns it. */
const CONTAINERD_FILE = {
  path: '/etc/cri/conf.d/20-customization.part',
  op: 'create',
  content: `[plugins."io.containerd.cri.v1.runtime"]
  device_ownership_from_security_context = true
`,
}

/** Makes the patch. Pure. */
export function talosPatch({
  kinds,
  replicated,
  coordinator,
  components = [],
}: TalosRole): TalosPatch {
  const has = (...some: readonly StoragePoolKind[]) => some.some((kind) => kinds.includes(kind))
  const isZfs = has('ZFS', 'ZFS_THIN')
  const modules: Module[] = []
  // The module would call a usermode helper that Talos does not have.
  if (replicated) modules.push({ name: 'drbd', parameters: ['usermode_helper=disabled'] })
  if (replicated) modules.push({ name: 'drbd_transport_tcp' })
  if (has('LVM_THIN')) modules.push({ name: 'dm_thin_pool' })
  if (isZfs) modules.push({ name: 'zfs' })
  if (components.includes('kubeovn')) modules.push({ name: 'openvswitch' })
  const files: object[] = []
  if (has('LVM', 'LVM_THIN')) files.push(LVM_FILE)
  if (components.includes('kubevirt-cdi')) files.push(CONTAINERD_FILE)
  const hasCilium = components.includes('cilium')
  const directories = ['/var/lib/keelson-agent']
  // The chart may choose any node for a coordinator.
  if (coordinator || components.includes('keelson'))
    directories.push('/var/lib/keelson-coordinator')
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
      ...(files.length > 0 && { files }),
      ...(components.includes('opensearch-operator') && {
        sysctls: { 'vm.max_map_count': '262144' },
      }),
    },
    ...((hasCilium || components.includes('kubeovn')) && {
      cluster: {
        network: { cni: { name: 'none' } },
        ...(hasCilium && { proxy: { disabled: true } }),
      },
    }),
  }
}
