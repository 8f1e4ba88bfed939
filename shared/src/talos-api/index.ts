/** The generated subset of the Talos API with which the CLI reads Talos nodes. */
export * from '../gen/talos/cosi.ts'
export {
  CPUInfo,
  CPUInfoResponse,
  MachineServiceService,
  MemoryResponse,
} from '../gen/talos/machine.ts'
