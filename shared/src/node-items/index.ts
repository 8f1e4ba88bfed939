/**
 * Schemas of node items: the VMs, networks and other non-storage resources that the coordinator
 * sends to a node. They travel as `google.protobuf.Struct`, and one schema per kind gives both ends
 * the type and the validator.
 *
 * Write an optional field as a property that may be undefined, not as a conditional spread: the
 * compiler does not check the names in a spread, and undefined fields are not sent.
 */
export type {
  BackupFailure,
  BackupTargetAccess,
  BackupTask,
  RepositoryHealth,
} from './backup-job.ts'
export {
  BROWSE_CAPABILITY,
  BROWSE_JOBS_PER_NODE,
  backupFailure,
  STATE_RELAY_CAPABILITY,
} from './backup-job.ts'
export { BFD_DOWN, type BgpSpec, SPEAKER_LINK_PREFIX } from './bgp.ts'
export { type BridgePortSpec, HOST_NAT, INTERFACE_NAME } from './bridge.ts'
export * from './decode.ts'
export * from './failover-timers.ts'
export type { ImageVolume } from './image.ts'
export type { MigrationOrder } from './migration.ts'
export type { DhcpSpec, NetworkSpec, SubnetSpec } from './network.ts'
export type { PortSpec } from './port.ts'
export type {
  ItemKind,
  ItemPart,
  ItemReport,
  ItemSpec,
  ItemStatus,
  PresentItem,
} from './registry.ts'
export type {
  BalancedPortSpec,
  BalancerSpec,
  NatGatewaySpec,
  RouterInterfaceSpec,
  RouterSpec,
} from './router.ts'
export type { GroupRuleSpec } from './security-group.ts'
export {
  addressBitsFor,
  type InterfaceSpec,
  VM_HARDWARE_VERSION,
  type VmBinding,
  type VmDiskSpec,
  type VmLayout,
  type VmState,
} from './vm.ts'
export type {
  DiskCopyOrder,
  DiskCopyStatus,
} from './volume-copy.ts'
export { IMPORT_CHUNK } from './volume-import.ts'
export { mtuInsideWireguard, WIREGUARD_PORT } from './wireguard.ts'
