/** Fills in what the request for a new VM omits, from the cluster settings and saved SSH keys. */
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
type Fill = <T>(field: string, value: T, stored: T | undefined) => T | undefined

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

/** A repeated request gets the values of the first, even if the defaults have changed since. */
export function withVmDefaults(
  state: StateView,
  request: DefaultsRequest,
  asked: VirtualMachineSpec,
): DefaultedSpec {
  const existing: VmRecord | undefined = state.virtualMachines.get(request.name)
  const stored = existing?.spec
  const defaults = vmDefaultsOf(state, request.tenant)
  const defaulted: string[] = []

  const fill: Fill = (field, value, before) => {
    if (existing) return existing.defaulted?.includes(field) ? before : undefined
    if (value) defaulted.push(field)
    return value
  }

  const imageName = newVolumesOf(asked).find(({ spec }) => spec.image)?.spec.image
  const compute = { ...asked.compute }
  if (imageName) {
    compute.vcpus ||=
      fill('vcpus', defaults.vcpus, stored?.compute.vcpus) ?? SETTINGS.vmCpus.default
    compute.memoryBytes ||=
      fill('memory', defaults.memoryBytes, stored?.compute.memoryBytes) ??
      SETTINGS.vmMemoryBytes.default
  }

  const network =
    asked.interfaces.length === 0 &&
    !request.noDefaultNetwork &&
    fill('network', defaults.network, stored?.interfaces[0]?.network)

  const interfaces = network
    ? [{ name: 'eth0', network, macAddress: '', ipAddresses: [] }]
    : asked.interfaces

  const context = { state, defaults, fill, stored }
  const disks = asked.disks.map((disk) => completeDisk(context, disk))
  const cloudInit = completeCloudInit(context, request, asked.cloudInit, imageName)
  return {
    spec: { ...asked, compute, disks, interfaces, ...(cloudInit && { cloudInit }) },
    defaulted,
  }
}

interface Context {
  readonly state: StateView
  readonly defaults: VmDefaults
  readonly fill: Fill
  readonly stored: VirtualMachineSpec | undefined
}

function completeDisk(
  { defaults, fill, state, stored }: Context,
  disk: VirtualMachineDisk,
): VirtualMachineDisk {
  const { name, source } = disk
  if (source.type === 'Volume') return disk

  const storedSource = stored?.disks.find((one) => one.name === name)?.source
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
  asked: CloudInit | undefined,
  imageName: string | undefined,
): CloudInit | undefined {
  const before = stored?.cloudInit
  const image = findImage(state, imageName)
  const entry = findCatalogImage(image?.spec.catalog)

  // Catalog images have no password, so they are unusable without cloud-init.
  const isDefault = imageName !== undefined && (defaults.cloudInit || entry !== undefined)
  if (!asked && (noDefaultCloudInit || !fill('cloudInit', isDefault, true))) return undefined

  const { sshKeys = [], userData = '' } = asked ?? {}
  const saved = defaults.sshKeys.length > 0 ? defaults.sshKeys : undefined
  const keys = sshKeys.length > 0 || noSavedKeys ? sshKeys : fill('sshKeys', saved, before?.sshKeys)
  const loginUser = asked?.loginUser ?? fill('loginUser', entry?.loginUser, before?.loginUser)
  const canInstall = vmEngineStatus(state).engine === 'libvirt'
  const installGuestAgent =
    asked?.installGuestAgent ??
    fill(
      'guestAgent',
      (canInstall && installsGuestAgentByDefault(state, image)) || undefined,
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
