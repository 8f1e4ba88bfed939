/** Fills in the omitted fields of a new VM, from the cluster settings and saved SSH keys. */
import { findCatalogImage } from '@keelson/shared/image-catalog'
import {
  type CloudInit,
  type Image,
  qualifiedName,
  type VirtualMachineDisk,
  type VirtualMachineSpec,
  type VmDefaults,
} from '@keelson/shared/model'
import { type StateView, type VmRecord, vmEngineStatus } from '../../../state/index.ts'
import { SETTINGS } from '../../cluster/setting/settings.ts'
import { mayAttachVms } from '../../networks/network/records.ts'
import { defaultStorageOf } from '../../storage/volume/default-storage.ts'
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

/**
 * Chooses the value of a field that a create request omits. A new VM gets `defaultValue`. A
 * repeated request for an existing VM gets `storedValue` if the field was originally defaulted, and
 * otherwise undefined.
 */
type FillDefault = <T>(field: string, defaultValue: T, storedValue: T | undefined) => T | undefined

/** Stands in for the size of a missing or unfinished image, which the decision then refuses. */
const UNKNOWN_IMAGE_BYTES = 2 ** 20

/**
 * The defaults for a tenant's new VMs; the tenant "" is the administrator. The storage class and
 * the network are empty if the tenant may not use them.
 */
export function vmDefaultsOf(state: StateView, tenant: string): VmDefaults {
  return {
    vcpus: SETTINGS.vmCpus.read(state),
    memoryBytes: SETTINGS.vmMemoryBytes.read(state),
    diskBytes: SETTINGS.vmDiskBytes.read(state),
    ...defaultStorageOf(state, tenant),
    network: defaultNetworkOf(state, tenant),
    cloudInit: SETTINGS.vmCloudInit.read(state),
    sshKeys: [...new Set(savedKeysOf(state, tenant).map(({ spec }) => spec.publicKey))],
  }
}

/**
 * The ID of the default network for a tenant's VMs, or "" if it may use none. The tenant's own
 * network with the configured name takes precedence over a shared network with that name.
 */
function defaultNetworkOf(state: StateView, tenant: string): string {
  const name = SETTINGS.vmNetwork.read(state)
  if (name === '' || tenant === '') return name

  const usable = [qualifiedName(tenant, name), name].find((id) => {
    const network = state.table('network').get(id)
    return network && mayAttachVms(tenant, network)
  })

  return usable ?? ''
}

/**
 * Fills in the fields that a request to create a VM omits, and lists the fields that got a default.
 * If the VM already exists, its original defaults are used, so that a repeated request still
 * matches after the cluster's defaults have changed.
 */
export function withVmDefaults(
  state: StateView,
  request: DefaultsRequest,
  requested: VirtualMachineSpec,
): DefaultedSpec {
  const existing: VmRecord | undefined = state.virtualMachines.get(request.name)
  const stored = existing?.spec
  const defaults = vmDefaultsOf(state, request.tenant)
  const defaulted: string[] = []

  // Returns the value for an omitted field. A new VM gets the default, and the field is recorded.
  // An existing VM gets its stored value, but only if that value came from a default.
  const fill: FillDefault = (field, defaultValue, storedValue) => {
    if (existing) return existing.defaulted?.includes(field) ? storedValue : undefined
    if (defaultValue) defaulted.push(field)
    return defaultValue
  }

  const context = { state, defaults, fill, stored }
  const imageName = newVolumesOf(requested).find(({ spec }) => spec.image)?.spec.image

  // Only a VM that is created from an image gets default CPUs and memory.
  const compute = imageName ? completeCompute(context, requested.compute) : { ...requested.compute }
  const interfaces = completeInterfaces(context, request, requested.interfaces)
  const disks = requested.disks.map((disk) => completeDisk(context, disk))
  const cloudInit = completeCloudInit(context, request, requested.cloudInit, imageName)
  return {
    spec: { ...requested, compute, disks, interfaces, ...(cloudInit && { cloudInit }) },
    defaulted,
  }
}

/**
 * Fills in omitted vCPUs and memory. `fill` returns the cluster's default for a new VM, or the
 * default that an existing VM once got. If it has neither, the built-in default applies.
 */
function completeCompute(
  { defaults, fill, stored }: Context,
  requested: VirtualMachineSpec['compute'],
): VirtualMachineSpec['compute'] {
  const compute = { ...requested }
  compute.vcpus ||= fill('vcpus', defaults.vcpus, stored?.compute.vcpus) ?? SETTINGS.vmCpus.default
  compute.memoryBytes ||=
    fill('memory', defaults.memoryBytes, stored?.compute.memoryBytes) ??
    SETTINGS.vmMemoryBytes.default

  return compute
}

/**
 * Gives a VM without interfaces one on the default network, unless the request declines that.
 * `fill` returns the current default for a new VM, or the default that an existing VM once got.
 */
function completeInterfaces(
  { defaults, fill, stored }: Context,
  { noDefaultNetwork }: DefaultsRequest,
  requested: VirtualMachineSpec['interfaces'],
): VirtualMachineSpec['interfaces'] {
  if (requested.length > 0 || noDefaultNetwork) return requested

  const network = fill('network', defaults.network, stored?.interfaces[0]?.network)
  return network ? [{ name: 'eth0', network, macAddress: '', ipAddresses: [] }] : requested
}

interface Context {
  readonly state: StateView
  readonly defaults: VmDefaults
  readonly fill: FillDefault
  readonly stored: VirtualMachineSpec | undefined
}

/**
 * Fills in the omitted size of a disk's new volume. Only a volume from an image
 * has a default size. `fill(field, defaultValue, storedValue)` returns the default for a new VM.
 * For an existing VM it returns the stored value if that came from a default, or else undefined.
 */
function completeDisk(
  { defaults, fill, state, stored }: Context,
  disk: VirtualMachineDisk,
): VirtualMachineDisk {
  const { name, source } = disk
  if (source.type === 'Volume') return disk

  const storedSource = stored?.disks.find((storedDisk) => storedDisk.name === name)?.source
  const storedSpec = storedSource?.type === 'NewVolume' ? storedSource.newVolume.spec : undefined
  const spec = { ...source.newVolume.spec }
  if (spec.image) {
    const imageBytes = findImage(state, spec.image)?.status.sizeBytes || UNKNOWN_IMAGE_BYTES
    const defaultBytes = Math.max(imageBytes, defaults.diskBytes)
    if (!spec.sizeBytes) {
      spec.sizeBytes = fill(`${name}/size`, defaultBytes, storedSpec?.sizeBytes) ?? imageBytes
    }
  }

  return { ...disk, source: { ...source, newVolume: { ...source.newVolume, spec } } }
}

/**
 * Fills in the SSH keys, login user and guest agent setting that a request omits. Returns undefined
 * if the VM gets no cloud-init data, neither by request nor by default.
 *
 * `fill(field, defaultValue, storedValue)` picks the default for a new VM. For a repeated request
 * it picks the stored value, if the field was originally defaulted.
 */
function completeCloudInit(
  { defaults, fill, state, stored }: Context,
  { noDefaultCloudInit, noSavedKeys }: DefaultsRequest,
  requested: CloudInit | undefined,
  imageName: string | undefined,
): CloudInit | undefined {
  const storedCloudInit = stored?.cloudInit
  const image = findImage(state, imageName)
  const catalogEntry = findCatalogImage(image?.spec.catalog)

  // Catalog images have no password, so they are unusable without cloud-init.
  const isEnabledByDefault =
    imageName !== undefined && (defaults.cloudInit || catalogEntry !== undefined)

  if (!requested) {
    if (noDefaultCloudInit) return undefined

    // An existing VM that got cloud-init by default can only have got it turned on.
    const storedValue = true
    const isEnabled = fill('cloudInit', isEnabledByDefault, storedValue)
    if (!isEnabled) return undefined
  }

  const { sshKeys = [], userData = '' } = requested ?? {}
  const savedKeys = defaults.sshKeys.length > 0 ? defaults.sshKeys : undefined
  const usesSavedKeys = sshKeys.length === 0 && !noSavedKeys
  const keys = usesSavedKeys ? fill('sshKeys', savedKeys, storedCloudInit?.sshKeys) : sshKeys

  const loginUser =
    requested?.loginUser ?? fill('loginUser', catalogEntry?.loginUser, storedCloudInit?.loginUser)

  // The default is true or undefined, so that a VM without the guest agent stores no such field.
  const isLibvirt = vmEngineStatus(state).engine === 'libvirt'
  const installGuestAgent =
    requested?.installGuestAgent ??
    fill(
      'guestAgent',
      (isLibvirt && installsGuestAgentByDefault(image)) || undefined,
      storedCloudInit?.installGuestAgent,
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
