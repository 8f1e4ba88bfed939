/** Builds the Talos machine configuration patch that the agent needs. */
import type { StoragePoolKind } from '@keelson/shared/model'
import type { TalosVersion } from './versions.ts'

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

/** Replaces Talos' LVM configuration. */
export const LVM_FILE = {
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

  // Talos activates the volume groups that it finds in volumes of any pool kind.
  const files: object[] = [LVM_FILE]
  if (components.includes('kubevirt-cdi')) files.push(CONTAINERD_FILE)

  const hasCilium = components.includes('cilium')
  const directories = ['/var/lib/keelson-agent']
  // The chart may choose any node for a coordinator.
  if (coordinator || components.includes('keelson')) {
    directories.push('/var/lib/keelson-coordinator')
  }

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
      files,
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

/** The documents of a patch for a configuration that `talosctl gen config` makes for `version`. */
export function patchDocuments(
  { cluster, machine }: TalosPatch,
  version: TalosVersion,
  image: string,
): readonly object[] {
  if (version.minor < 14) {
    return [{ machine: { ...machine, install: { image } }, ...(cluster && { cluster }) }]
  }

  // From 1.14, these settings have their own documents. KubeletConfig has no extra mounts, which
  // a hostPath volume needs only with a subPath.
  const { kubelet: _, ...rest } = machine
  const apiVersion = 'v1alpha1'
  return [
    // Workers reject a KubeProxyConfig, so the older field disables kube-proxy.
    { machine: rest, ...(cluster?.proxy ? { cluster: { proxy: cluster.proxy } } : {}) },
    { apiVersion, kind: 'UnattendedInstallConfig', installer: { image } },
    ...(cluster?.network ? [{ apiVersion, kind: 'KubeFlannelCNIConfig', $patch: 'delete' }] : []),
    ...(cluster?.proxy ? [{ apiVersion, kind: 'KubeProxyConfig', $patch: 'delete' }] : []),
  ]
}
