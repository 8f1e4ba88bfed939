/** Fills in the omitted fields of a new VM, from the cluster settings and saved SSH keys. */
import { findCatalogImage } from '@keelson/shared/image-catalog'
import {
  type CloudInit,
  type Image,
  qualifiedName,
  type VirtualMachineDisk,
  type VirtualMachineSpec,
  type VmDefaults,
  type VolumeSpec,
} from '@keelson/shared/model'
import {
  allowedClasses,
  type StateView,
  type VmRecord,
  vmEngineStatus,
} from '../../../state/index.ts'
import { SETTINGS } from '../../cluster/setting/settings.ts'
import { mayUseNetwork } from '../../networks/network/records.ts'
import { installsGuestAgentByDefault } from '../cloud-init/index.ts'
import { savedKeysOf } from '../ssh-key/keys.ts'
import { newVolumesOf } from '../vm/volumes.ts'

/** The VM to create, and the defaults that it declines. */
export interface DefaultsRequest {
  readonly name: string
  readonly tenant: string
  readonly noDefaultNetwork?: boolean | undefined
  readonly noSavedKeys?: boolean | undefined
  readonly noDefaultCloudInit?: boolean | undefined
}

/** A completed spec. */
export interface DefaultedSpec {
  readonly spec: VirtualMachineSpec
  /** The fields that got a default. */
  readonly defaulted: readonly string[]
}

/** Chooses the value of an omitted field: the default, or the one that the VM got earlier. */
type FillDefault = <T>(field: string, value: T, stored: T | undefined) => T | undefined

/** Stands in for the size of a missing or unfinished image, which the decision then refuses. */
const UNKNOWN_IMAGE_BYTES = 2 ** 20

/** The defaults for an owner's VMs. They include only a class and network that it may use. */
export function vmDefaultsOf(state: StateView, tenant: string): VmDefaults {
  const storageClass = SETTINGS.vmStorageClass.read(state)
  const isAllowed = tenant === '' || (allowedClasses(state, tenant)?.has(storageClass) ?? true)
  return {
    vcpus: SETTINGS.vmCpus.read(state),
    memoryBytes: SETTINGS.vmMemoryBytes.read(state),
    diskBytes: SETTINGS.vmDiskBytes.read(state),
    storageClass: isAllowed ? storageClass : '',
    network: defaultNetworkOf(state, tenant),
    cloudInit: SETTINGS.vmCloudInit.read(state),
    sshKeys: [...new Set(savedKeysOf(state, tenant).map(({ spec }) => spec.publicKey))],
  }
}

/** A tenant's own network of that name comes before a shared one. */
function defaultNetworkOf(state: StateView, tenant: string): string {
  const name = SETTINGS.vmNetwork.read(state)
  if (name === '' || tenant === '') return name

  const usable = [qualifiedName(tenant, name), name].find((id) => {
    const network = state.table('network').get(id)
    return network && mayUseNetwork(tenant, network)
  })

  return usable ?? ''
}

/** Applies the defaults. A repeated request gets the original values, even if defaults changed. */
export function withVmDefaults(
  state: StateView,
  request: DefaultsRequest,
  requested: VirtualMachineSpec,
): DefaultedSpec {
  const existing: VmRecord | undefined = state.virtualMachines.get(request.name)
  const stored = existing?.spec
  const defaults = vmDefaultsOf(state, request.tenant)
  const defaulted: string[] = []

  const fill: FillDefault = (field, value, before) => {
    if (existing) return existing.defaulted?.includes(field) ? before : undefined
    if (value) defaulted.push(field)
    return value
  }

  const imageName = newVolumesOf(requested).find(({ spec }) => spec.image)?.spec.image
  const compute = { ...requested.compute }
  if (imageName) {
    compute.vcpus ||=
      fill('vcpus', defaults.vcpus, stored?.compute.vcpus) ?? SETTINGS.vmCpus.default
    compute.memoryBytes ||=
      fill('memory', defaults.memoryBytes, stored?.compute.memoryBytes) ??
      SETTINGS.vmMemoryBytes.default
  }

  const network =
    requested.interfaces.length === 0 &&
    !request.noDefaultNetwork &&
    fill('network', defaults.network, stored?.interfaces[0]?.network)

  const interfaces = network
    ? [{ name: 'eth0', network, macAddress: '', ipAddresses: [] }]
    : requested.interfaces

  const context = { state, defaults, fill, stored }
  const disks = requested.disks.map((disk) => completeDisk(context, disk))
  const cloudInit = completeCloudInit(context, request, requested.cloudInit, imageName)
  return {
    spec: { ...requested, compute, disks, interfaces, ...(cloudInit && { cloudInit }) },
    defaulted,
  }
}

interface Context {
  readonly state: StateView
  readonly defaults: VmDefaults
  readonly fill: FillDefault
  readonly stored: VirtualMachineSpec | undefined
}

function completeDisk(
  { defaults, fill, state, stored }: Context,
  disk: VirtualMachineDisk,
): VirtualMachineDisk {
  const { name, source } = disk
  if (source.type === 'Volume') return disk

  const storedSource = stored?.disks.find((storedDisk) => storedDisk.name === name)?.source
  const before = storedSource?.type === 'NewVolume' ? storedSource.newVolume.spec : undefined
  const spec = { ...source.newVolume.spec }
  if (spec.image) {
    const imageBytes = findImage(state, spec.image)?.status.sizeBytes || UNKNOWN_IMAGE_BYTES
    const sizeBytes = Math.max(imageBytes, defaults.diskBytes)
    spec.sizeBytes ||= fill(`${name}/size`, sizeBytes, before?.sizeBytes) ?? imageBytes
  }

  if (!choosesStorage(spec)) {
    spec.storageClass = fill(`${name}/class`, defaults.storageClass, before?.storageClass) ?? ''
  }

  return { ...disk, source: { ...source, newVolume: { ...source.newVolume, spec } } }
}

function choosesStorage({ nodes, replicas, storageClass }: VolumeSpec): boolean {
  return storageClass !== '' || replicas > 0 || nodes.length > 0
}

function completeCloudInit(
  { defaults, fill, state, stored }: Context,
  { noDefaultCloudInit, noSavedKeys }: DefaultsRequest,
  requested: CloudInit | undefined,
  imageName: string | undefined,
): CloudInit | undefined {
  const before = stored?.cloudInit
  const image = findImage(state, imageName)
  const catalogEntry = findCatalogImage(image?.spec.catalog)

  // Catalog images have no password, so they are unusable without cloud-init.
  const isEnabledByDefault =
    imageName !== undefined && (defaults.cloudInit || catalogEntry !== undefined)
  if (!requested && (noDefaultCloudInit || !fill('cloudInit', isEnabledByDefault, true))) {
    return undefined
  }

  const { sshKeys = [], userData = '' } = requested ?? {}
  const savedKeys = defaults.sshKeys.length > 0 ? defaults.sshKeys : undefined
  const keys =
    sshKeys.length > 0 || noSavedKeys ? sshKeys : fill('sshKeys', savedKeys, before?.sshKeys)

  const loginUser =
    requested?.loginUser ?? fill('loginUser', catalogEntry?.loginUser, before?.loginUser)

  const isLibvirt = vmEngineStatus(state).engine === 'libvirt'
  const installGuestAgent =
    requested?.installGuestAgent ??
    fill(
      'guestAgent',
      (isLibvirt && installsGuestAgentByDefault(state, image)) || undefined,
      before?.installGuestAgent,
    )

  return {
    sshKeys: keys ?? [],
    userData,
    ...(loginUser && { loginUser }),
    ...(installGuestAgent !== undefined && { installGuestAgent }),
  }
}

function findImage(state: StateView, name = ''): Image | undefined {
  return state.table('image').get(name)
}
