/** The generated subset of the Talos API with which the CLI manages Talos nodes. */
export * from '../gen/talos/cosi.ts'
export {
  ApplyMode,
  ContainerdNamespace,
  CPUInfo,
  CPUInfoResponse,
  MachineServiceService,
  MemoryResponse,
} from '../gen/talos/machine.ts'
