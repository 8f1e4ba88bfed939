/**
 * The resource fields of Talos 1.14, from its published definitions (pkg/machinery/resources). The
 * fake returns only these, so that it cannot share a mistake with the client.
 */

/** Names of fields, by type and by what is nested in it. */
const FIELDS: Readonly<Record<string, string>> = {
  'Disks.block.talos.dev':
    'dev_path size pretty_size io_size sector_size readonly cdrom model firmware_version serial ' +
    'modalias wwid uuid bus_path sub_system transport rotational secondary_disks symlinks',
  'DiscoveredVolumes.block.talos.dev':
    'dev_path type device_path parent parent_dev_path offset size pretty_size sector_size io_size ' +
    'name uuid label block_size filesystem_block_size probed_size partition_uuid partition_type ' +
    'partition_label partition_index',
  'SystemDisks.block.talos.dev': 'diskID devPath',
  'SystemInformations.hardware.talos.dev':
    'manufacturer productName version biosVersion serialnumber uuid wakeUpType skuNumber',
  'Processors.hardware.talos.dev':
    'socket manufacturer productName maxSpeedMhz bootSpeedMhz status serialNumber assetTag ' +
    'partNumber coreCount coreEnabled threadCount',
  'MemoryModules.hardware.talos.dev':
    'sizeMiB deviceLocator bankLocator speed manufacturer serialNumber assetTag productName',
  'PCIDevices.hardware.talos.dev':
    'class subclass vendor product class_id subclass_id vendor_id product_id driver',
  'HostnameStatuses.net.talos.dev': 'hostname domainname',
  'LinkStatuses.net.talos.dev':
    'alias altNames index type linkIndex flags hardwareAddr permanentAddr broadcastAddr mtu ' +
    'queueDisc masterIndex operationalState kind slaveKind busPath pciID driver driverVersion ' +
    'firmwareVersion productID vendorID product vendor linkState speedMbit port duplex vlan ' +
    'bridgeMaster bondMaster vrfMaster wireguard veth',
  'LinkStatuses.net.talos.dev vlan': 'vlanID vlanProtocol',
  'LinkStatuses.net.talos.dev bridgeMaster': 'stp vlan',
  'LinkStatuses.net.talos.dev bridgeMaster stp': 'enabled',
  'LinkStatuses.net.talos.dev bridgeMaster vlan': 'filteringEnabled',
  'LinkStatuses.net.talos.dev bondMaster':
    'mode xmitHashPolicy lacpRate arpValidate arpAllTargets primaryReselect failOverMac adSelect ' +
    'miimon updelay downdelay minLinks lpInterval packetsPerSlave numPeerNotif',
  'Versions.runtime.talos.dev': 'name version',
  'PlatformMetadatas.talos.dev': 'platform',
  'BootIDs.runtime.talos.dev': 'bootID',
  'LoadedKernelModules.runtime.talos.dev': 'size referenceCount dependencies state address',
  'SecurityStates.talos.dev':
    'secureBoot ukiSigningKeyFingerprint pcrSigningKeyFingerprint selinuxState fipsState ' +
    'bootedWithUKI moduleSignatureEnforced',
  'ExtensionStatuses.runtime.talos.dev': 'image metadata',
  'ExtensionStatuses.runtime.talos.dev metadata': 'name version author description compatibility',
  'ExtensionStatuses.runtime.talos.dev metadata compatibility': 'talos',
  'ExtensionStatuses.runtime.talos.dev metadata compatibility talos': 'version',
  'MachineStatuses.runtime.talos.dev': 'stage status',
  'MachineStatuses.runtime.talos.dev status': 'ready unmetConditions',
  'Services.v1alpha1.talos.dev': 'running healthy unknown',
  'TimeStatuses.v1alpha1.talos.dev': 'synced epoch syncDisabled',
}

/** The types that Keelson reads. */
export const RESOURCE_TYPES: readonly string[] = Object.keys(FIELDS).filter(
  (place) => !place.includes(' '),
)

/** Fields of a resource that Talos does not have, with their place; none for a true one. */
export function unpublishedFields(place: string, spec: unknown): readonly string[] {
  if (typeof spec !== 'object' || spec === null || Array.isArray(spec)) return []

  const known = new Set(FIELDS[place]?.split(' '))
  return Object.entries(spec).flatMap(([field, value]) =>
    known.has(field) ? unpublishedFields(`${place} ${field}`, value) : [`${place} ${field}`],
  )
}

/** The first minor version with a type, if Talos 1.10 lacks it. */
const SINCE: Readonly<Record<string, number>> = {
  'LoadedKernelModules.runtime.talos.dev': 11,
  'BootIDs.runtime.talos.dev': 14,
}

/** Whether a version of Talos, such as "v1.13.9", has a resource type. */
export function hasType(version: string, type: string): boolean {
  return type in FIELDS && Number(version.split('.')[1]) >= (SINCE[type] ?? 0)
}
